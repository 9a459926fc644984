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
probe)
    add sh cat chown cut grep id ip ls readlink sed sort stat tr uname mknod redis-server script getent
    cc -O1 -o "$tree/bin/calls" "$(dirname "$0")/calls.c"
    install "$(dirname "$0")/probe.sh" "$tree/bin/probe"
    for folder in filled bare backed hidden; do
        install -d -o 999 -g 999 -m 750 "$tree/mnt/$folder"
        install -o 999 -m 640 "$tree/etc/passwd" "$tree/mnt/$folder/first"
    done
    ln "$tree/mnt/filled/first" "$tree/mnt/filled/second"
    install -d -o 999 -g 999 "$tree/mnt/"{home,handed}
    settings+=(-c 'CMD ["probe", "default"]')
    ;;
postgres)
    home=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
    tar -C / --exclude='llvmjit*' --exclude=bitcode --exclude=man -c "${home#/}" "usr/share/postgresql/${home##*/}" usr/share/zoneinfo | tar -C "$tree" -x
    add sh sleep
    add_libraries "$home"/bin/* "$home/lib/libpqwalreceiver.so"
    install -d -o 999 -g 999 "$tree/var/run/postgresql" "$tree/home/db"
    touch "$tree/home/db/.profile"
    settings+=(-c "ENV PATH=/bin:$home/bin" -c 'USER db')
    ;;
mongodb)
    # Its libraries may lie beside it, so it keeps its path.
    server=$(readlink -f "$(type -P mongod)")
    install -D "$server" "$tree$server"
    add_libraries "$server"
    add bash cat head
    settings+=(-c "ENV PATH=/bin:${server%/*}" -c 'VOLUME /data')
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
