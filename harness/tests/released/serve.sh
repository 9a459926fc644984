#!/usr/bin/env bash
# The part of scripts/pin-release.sh that runs both stores of the `depbench` in PATH. It writes their data directories and their
# replies to the current folder.
set -euo pipefail
# The writes below must not reach somebody else's server.
listeners=$(ss -Hltn 'sport >= :27101 and sport <= :27203')
[ -z "$listeners" ] || { echo "The ports 27101 to 27203 are not free: $listeners" >&2 && exit 1; }
here=$PWD
work=$(mktemp -d)
replicas=()
finish() {
    [ ${#replicas[@]} = 0 ] || kill -9 "${replicas[@]}" 2>/dev/null || true
    rm -rf "$work"
}
trap finish EXIT
cd "$work"

# Starts replicas by their numbers; number 1 has the directory `replica-0`.
serve() { # system, numbers
    local id members=()
    for id in "${@:2}"; do
        members+=("--member=$id=127.0.0.1:2710$id,127.0.0.1:2720$id")
    done
    for id in "${@:2}"; do
        depbench serve "$1" --id "$id" --data "replica-$((id - 1))" --durability fsync "${members[@]}" &
        replicas+=($!)
    done
    until ask <<<$'GET greeting\nQUIT' 2>/dev/null | grep -q '^\$'; do
        kill -0 "${replicas[0]}"
        sleep 0.1
    done
}
stop() {
    kill "${replicas[@]}"
    wait "${replicas[@]}"
    replicas=()
}
# Asks a replica what standard input says; the last request has to be QUIT.
ask() { # its number, by default 1
    exec 3<>"/dev/tcp/127.0.0.1/2720${1:-1}"
    cat >&3
    cat <&3
    exec 3>&-
}
set_bytes() { # key, the number of bytes to take from standard input
    {
        printf '*3\r\n$%d\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n' 3 "${#1}" "$1" "$2"
        head -c "$2"
        printf '\r\nQUIT\r\n'
    } | ask
}
# Writes of all kinds, of which some are in a snapshot at the end, and some only in the log.
fill() {
    ask <<'END'
SET greeting hello
MSET one 1 two 2 three 3
DEL three
INCRBY counter 41
APPEND one 1
DF.SESSION 8301947521
DF.DO 1 INCR hits
DF.DO 2 INCR hits
QUIT
END
    printf '\0\xff\r\n' | set_bytes bytes 4
    # A snapshot is taken after 64 MiB.
    for _ in {1..70}; do
        set_bytes large 1000000 </dev/zero
    done
    ask <<'END'
INCR counter
DEL two
DF.SESSION 42
DF.DO 1 SET session open
QUIT
END
}
cat >"$here/requests" <<'END'
DBSIZE
MGET greeting one two three counter session
GET bytes
STRLEN large
DF.SESSION 8301947521
DF.DO 1 INCR hits
DF.DO 2 INCR hits
DF.DO 3 INCR hits
DF.SESSION 42 999
DF.MEMBER LIST
DF.MEMBER ADD 1 127.0.0.1:27101 127.0.0.1:27201
DF.MEMBER REMOVE 9
DF.TRANSFER 1
QUIT
END
for system in raft copilot; do
    numbers=(1)
    [ $system = raft ] || numbers=(1 2 3)
    serve $system "${numbers[@]}"
    fill >replies
    if grep ^- replies; then exit 1; fi
    # A replica records the end of its log only when it is idle.
    sleep 3
    stop
    mkdir "$here/$system"
    cp -r replica-* "$here/$system"

    serve $system "${numbers[@]}"
    ask <"$here/requests" >"$here/$system.replies"
    if [ $system = raft ]; then
        # Sooner or later it finds out that it gets little CPU.
        until ask <<<$'DF.ALERTS\nQUIT' | grep '"detector"' >"$here/alerts.json"; do
            depbench inject --pid "${replicas[0]}" --fault cpu.quota=5% --for 6s &
            depbench load --for 7s 127.0.0.1:27201
            wait $!
        done
    else
        # Only a pilot waits for quorums, and the restart may have moved that role.
        for id in "${numbers[@]}"; do
            ask "$id" <<<$'DF.TRACE\nQUIT'
        done | grep '"needed"' | tail -n 1 >"$here/trace.json"
        ask <<<$'COMMAND LIST\nQUIT' | grep '^[a-z]' >"$here/commands.txt"
    fi
    stop
    rm -r replica-*
done
