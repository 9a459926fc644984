#!/usr/bin/env bash
# Makes the files that the tests in `../clusters/released.rs` read: what a released program prints, writes and answers.
# Those beside this script are of version 0.1.0, commit 8f1b0fe. For another release, call it as root in an empty folder,
# with the release's program and its source, and put what it makes in their place:
#   make.sh PROGRAM SOURCE
# It takes two minutes, uses ports 27101 to 27203 of this machine, and ends with 0 if all trials of its runs are valid.
set -euo pipefail
program=$(realpath "$1")
source=$(realpath "$2")
here=$PWD

# Runs of others are left alone, and results name the program without its place.
work=$(mktemp -d)
replicas=()
finish() {
    [ ${#replicas[@]} = 0 ] || kill -9 "${replicas[@]}" 2>/dev/null || true
    rm -rf "$work"
}
trap finish EXIT
export DEPBENCH_STATE_DIR=$work/state
ln -s "$program" "$work/depbench"
PATH=$work:$PATH

# Runs: the results but for what is drawn from them, and the names of all files.
mkdir experiments runs
run() { # name; standard input has the rest of the experiment
    { echo "name: $1" && cat; } >"experiments/$1.yaml"
    depbench run --quiet --out "runs/$1" "experiments/$1.yaml"
    (cd "runs/$1" && find . -type f -printf '%P\n' | sort) >"runs/$1.txt"
    rm -r "runs/$1/figures" "runs/$1/report.html"
    # Not of whom and where.
    sed -i -E 's/("host": ")[^"]*/\1host/' "runs/$1/environment.json"
    sed -i "s|$DEPBENCH_STATE_DIR|/var/lib/depbench|" "runs/$1"/trials/*/*/logs/*
}
run phases <<'END'
cluster: {local: {servers: 3, clients: 1, disk: {own: 64MiB}}}
targets: [{depfast-raft: {}}]
workload:
  clients: 4
  connections: 2
  write: 50%
  mode: {open: {rate: 40/s}}
  keys: {uniform: {count: 50}}
  sample_keys: 5
phases: {warmup: 1s, baseline: 4s, fault: 4s, recovery: 3s}
faults:
  - {name: far, type: {net.delay: {delay: 20ms}}, on: {role: follower}}
sweep: {faults.far.type.net.delay.delay: [20ms, 40ms]}
END
run paired <<'END'
cluster: {local: {servers: 3, clients: 1, disk: {own: 64MiB}}}
targets: [{depfast-copilot: {}}]
workload: {clients: 4, connections: 2, mode: {open: {rate: 40/s}}}
phases: {warmup: 1s, baseline: 3s, paired: {windows: 5, on: 2s, off: 2s}}
faults:
  - {name: far, type: {net.delay: {delay: 20ms}}, on: {role: pilot}}
expect:
  - {of: throughput, at_least: 0.5x}
END

"$(dirname "$0")/describe.sh" "$source"

# How commands end that need no cluster, one after the other in a copy of this folder.
cp -r experiments runs "$work"
(
    cd "$work"
    while read -r line; do
        code=0
        # shellcheck disable=SC2086 # Words are arguments.
        depbench $line </dev/null >/dev/null 2>&1 || code=$?
        echo "$code $line"
    done
) >exit-codes.txt <<'END'
--help
--version
plna
plan experiments/phases.yaml
plan nowhere.yaml
plan
run nowhere.yaml
run --out runs/phases experiments/phases.yaml
run --resume runs/phases
run --quiet --resume runs/paired
run --resume nowhere
check nowhere.yaml
init
init
init --force
init new.yaml
plan new.yaml
report runs/phases
report nowhere
list
exec nowhere/s1 -- true
logs nowhere/s1
logs --follow nowhere/s1
inject --node nowhere/s1 --fault cpu.quota=5%
inject --node nowhere/s1 --to s3 --fault net.delay=40ms,jitter=5ms --for 30s
inject --node nowhere/s1 --spare-clients --fault net.delay=delay=40ms
inject --node nowhere/s1 --fault process.pause
inject --node nowhere/s1 --fault process.pause=for=100ms,period=1s
inject --node nowhere/s1 --preset atc22-slow-cpu-follower
inject --node nowhere/s1 --fault cpu.quota=fast
inject --node nowhere/s1 --preset nothing
inject --fault cpu.quota=5%
heal
heal --state-dir nowhere
heal nowhere.yaml
load
load --rate fast 127.0.0.1:1
bench targets --target nothing
bench tolerance --fault nothing
bench faults --type nothing
soak --rounds many
serve raft
serve raft --id 2 --member 1=127.0.0.1:1,127.0.0.1:2 --data data
serve copilot --id 1 --member 1=127.0.0.1:1,127.0.0.1:2 --data data
schema
completions bash
completions nothing
END

# Replicas and their data, below a folder that goes into no archive.
cd "$work"
# Starts replicas by their numbers; number 1 has the directory `replica-0`.
serve() { # system, numbers
    local id members=()
    for id in "${@:2}"; do
        members+=("--member=$id=127.0.0.1:2710$id,127.0.0.1:2720$id")
    done
    for id in "${@:2}"; do
        depbench serve "$1" --id "$id" --data "replica-$((id - 1))" --durability fsync "${members[@]}" 2>/dev/null &
        replicas+=($!)
    done
    until ask <<<$'GET greeting\nQUIT' 2>/dev/null | grep -q '^\$'; do sleep 0.1; done
}
stop() {
    kill "${replicas[@]}"
    wait "${replicas[@]}"
    replicas=()
}
# Asks the first replica what standard input says; the last request has to be QUIT.
ask() {
    exec 3<>/dev/tcp/127.0.0.1/27201
    cat >&3
    cat <&3
    exec 3>&-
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
    printf '*3\r\n$3\r\nSET\r\n$5\r\nbytes\r\n$4\r\n\0\xff\r\n\r\nQUIT\r\n' | ask
    # A snapshot is taken after 64 MiB.
    for _ in {1..70}; do
        printf '*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$1000000\r\n%01000000d\r\nQUIT\r\n' 0 | ask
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
QUIT
END
for system in raft copilot; do
    numbers=(1)
    [ $system = raft ] || numbers=(1 2 3)
    serve $system "${numbers[@]}"
    fill >replies
    if grep ^- replies; then exit 1; fi
    stop
    tar -czf "$here/$system.tar.gz" replica-*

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
        ask <<<$'DF.TRACE\nQUIT' | grep '"needed"' >"$here/trace.json"
        ask <<<$'COMMAND LIST\nQUIT' | grep '^[a-z]' >"$here/commands.txt"
    fi
    stop
    rm -r replica-*
done
