#!/usr/bin/env bash
# image.sh KIND NAME: imports an image from the programs of this machine, so that the tests need no registry.
# The kinds etcd, zookeeper and redis follow the conventions of their makers' images.
set -euo pipefail
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
chmod 755 "$tree"
mkdir -p "$tree"/{bin,etc}
mkdir -m 1777 "$tree/tmp"
echo 'db:x:999:999::/data:/bin/sh' >"$tree/etc/passwd"
settings=(-c 'ENV PATH=/bin')

add_libraries() {
    local library
    for library in $({ ldd "$@" 2>/dev/null || true; } | grep -oE '\s/[^ ]+' | sort -u); do
        [ -e "$tree$library" ] || install -D "$library" "$tree$library"
    done
}

add() {
    local name
    for name; do
        cp -L "$(type -P "$name")" "$tree/bin/"
        add_libraries "$tree/bin/$name"
    done
}

# Like most images of databases, these give up root before they configure and start the server.
entry_point() {
    add sh id chown setpriv cat sleep rm ln
    cat - /dev/fd/3 3<&0 >"$tree/bin/entry" <<'END'
#!/bin/sh
[ "$(id -u)" != 0 ] || { chown -R 999:999 /data && exec setpriv --reuid 999 --regid 999 --clear-groups "$0" "$@"; }
END
    chmod +x "$tree/bin/entry"
    settings+=(-c 'ENTRYPOINT ["entry"]' -c 'VOLUME /data')
}

install -d -o 999 -g 999 "$tree/data"
case $1 in
etcd)
    add etcd
    settings+=(-c 'CMD ["etcd"]')
    ;;
redis)
    add redis-server redis-cli openssl
    entry_point <<<'exec "$@"'
    settings+=(-c 'CMD ["redis-server"]' -c 'WORKDIR /data')
    ;;
zookeeper)
    java=$(dirname "$(dirname "$(readlink -f "$(type -P java)")")")
    install -d -o 999 -g 999 "$tree"/{conf,datalog,jars} "$tree$java"
    tar -C "$java" --dereference --ignore-failed-read --exclude='*.zip' -c bin/java conf lib 2>/dev/null | tar -C "$tree$java" -x
    add_libraries "$java/bin/java" "$java/lib/server/libjvm.so"
    cp -L /usr/share/java/{zookeeper,zookeeper-jute,slf4j-api,slf4j-simple,metrics-core,snappy-java,commons-io,netty-{handler,transport,common,buffer}}.jar "$tree/jars"
    entry_point <<'END'
printf '%s\n' dataDir=/data dataLogDir=/datalog tickTime=2000 initLimit=5 syncLimit=2 admin.enableServer=false $ZOO_SERVERS >/conf/zoo.cfg
echo "$ZOO_MY_ID" >/data/myid
exec java -XX:TieredStopAtLevel=1 -cp '/jars/*' org.apache.zookeeper.server.quorum.QuorumPeerMain /conf/zoo.cfg
END
    settings+=(-c "ENV PATH=/bin:$java/bin" -c 'VOLUME /datalog')
    ;;
esac
tar -C "$tree" -c . | docker import "${settings[@]}" - "$2" >/dev/null
