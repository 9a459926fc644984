#!/usr/bin/env bash
# The part of scripts/pin-release.sh that gives a group of the `depbench` in PATH a history, and then kills it.
#   group.sh raft-killed|raft-changed|raft-rebuilt|copilot-killed|copilot-replaced|copilot-rebuilt
# It makes a folder of that name, with the data directories of three members, of which one lacks the last writes, and with these files:
#   members   a line for each member, with its arguments for `depbench serve`
#   keys      a line for each key, with its value
#   sessions  a line for each session, with its last number N. That command was `INCR hits-SESSION`, and its reply was N.
set -euo pipefail
system=${1%-*}
history=${1#*-}
mkdir "$1"
cd "$1"

# The addresses are stored, so the tests use them too. With its own address, each group can run beside all the others.
host=127.27.$((RANDOM % 256)).$((RANDOM % 254 + 1))
# The writes below must not reach somebody else's server.
listeners=$(ss -Hltn "sport >= :27101 and sport <= :27205 and ( src $host or src 0.0.0.0 or src [::] )")
[ -z "$listeners" ] || { echo "The ports 27101 to 27205 are not free: $listeners" >&2 && exit 1; }

declare -A running=() arguments=() keys=() sessions=()
trap '[ ${#running[@]} = 0 ] || kill -9 "${running[@]}"' EXIT

member() { echo "--member=$1=$host:2710$1,$host:2720$1"; }
founders="$(member 1) $(member 2) $(member 3)"

start() { # ID, options
    arguments[$1]="$system --id=$1 --data=$1 $2"
    # shellcheck disable=SC2086
    depbench serve ${arguments[$1]} &
    running[$1]=$!
}
crash() { # IDs
    local id
    for id; do kill -9 "${running[$id]}"; done
    for id; do
        wait "${running[$id]}" 2>/dev/null || true
        unset "running[$id]"
    done
}

# Sends standard input to a member, and prints the replies.
ask() ( # ID
    exec 3<>"/dev/tcp/$host/2720$1"
    { cat && printf 'QUIT\r\n'; } >&3
    timeout 20 cat <&3
)
# Repeats the requests in standard input until a member has executed all of them. That member is then in `server`.
execute() {
    cat >requests
    for _ in {1..300}; do
        for server in "${!running[@]}"; do
            if ask "$server" <requests >replies 2>/dev/null && grep -q '^+OK' replies && ! grep -q ^- replies; then
                rm requests replies
                return
            fi
        done
        sleep 0.2
    done
    echo "No member executes the requests in $PWD." >&2
    return 1
}

# Adds keys and a session, and changes some of the earlier ones. Every request can be repeated.
round=0
write() {
    local index session requests=()
    round=$((round + 1))
    for index in {1..20}; do
        keys[key-$round-$index]=value-$round-$index
        requests+=("SET key-$round-$index value-$round-$index")
    done
    keys[round]=$round
    unset "keys[key-$((round - 1))-1]"
    requests+=("SET round $round" "DEL padding key-$((round - 1))-1")
    execute < <(printf '%s\r\n' "${requests[@]}")
    # The first session goes on in every round, and each of the others is used in only one.
    for session in 1000 "$round"; do
        sessions[$session]=$((${sessions[$session]:-0} + 1))
        keys[hits-$session]=${sessions[$session]}
        execute < <(printf 'DF.SESSION %d\r\nDF.DO %d INCR hits-%d\r\n' "$session" "${sessions[$session]}" "$session")
    done
}

# Writes zeros, which cost no space in an archive, until each member has taken a new snapshot or checkpoint.
compact() {
    local id file before
    for id in "${!running[@]}"; do
        file=$id/snapshot
        [ "$system" = raft ] || file=$id/copilot.log
        before=$(stat -c %i "$file" 2>/dev/null || true)
        while [ "$(stat -c %i "$file" 2>/dev/null || true)" = "$before" ]; do
            kill -0 "${running[$id]}"
            execute < <(printf '*3\r\n$%d\r\nSET\r\n$%d\r\npadding\r\n$%d\r\n' 3 7 100000 && head -c 100000 /dev/zero && printf '\r\n')
        done
    done
}

# Replaces a Raft member by a new one.
exchange() { # the old ID, the new one
    start "$2" "--join $(member "$2")"
    execute <<<"DF.MEMBER ADD $2 $host:2710$2 $host:2720$2"
    execute <<<"DF.MEMBER REMOVE $1"
    crash "$1"
    rm -r "$1"
    unset "arguments[$1]"
}

for id in 1 2 3; do start $id "$founders"; done
write
case $history in
killed)
    compact
    ;;
changed)
    # One change is in the snapshots, and the other only in the logs. One founder is left.
    exchange 1 4
    write
    compact
    exchange 2 5
    ;;
replaced)
    compact
    crash 2
    rm -r 2
    start 2 "$founders --replace"
    until ask 2 <<<INFO 2>/dev/null | grep -E '^role:(pilot|copilot|follower)' >/dev/null; do
        kill -0 "${running[2]}"
        sleep 0.2
    done
    ;;
rebuilt)
    # The survivor has to learn that the last writes are committed.
    sleep 3
    crash 1 2 3
    # shellcheck disable=SC2086
    depbench serve rebuild --from 1 --into new $founders
    rm -r 1 2 3
    mv new/* .
    rmdir new
    for id in 1 2 3; do start $id "$founders"; done
    ;;
*) echo "The history $history is unknown." >&2 && exit 2 ;;
esac
write
# The members get the time to catch up, and to record the ends of their logs.
sleep 2
for id in "${!running[@]}"; do [ "$id" = "$server" ] || behind=$id; done
crash "$behind"
write
crash "${!running[@]}"

printf '%s\n' "${arguments[@]}" | sort >members
for key in "${!keys[@]}"; do echo "$key ${keys[$key]}"; done | sort >keys
for session in "${!sessions[@]}"; do echo "$session ${sessions[$session]}"; done | sort >sessions
