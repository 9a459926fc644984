#!/usr/bin/env bash
# The part of scripts/pin-release.sh that records how commands end that need no cluster. They run one after the other in a copy
# of the folder `results`.
set -euo pipefail
here=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r results/. "$work"
cd "$work"

record() {
    local arguments code
    while read -ra arguments; do
        code=0
        depbench "${arguments[@]}" </dev/null >/dev/null 2>&1 || code=$?
        echo "$code ${arguments[*]}"
    done >>"$here/exit-codes.txt"
}

record <<'END'
--help
--version
plna
plan experiments/phases.yaml
plan nowhere.yaml
plan
run nowhere.yaml
run --out runs/phases experiments/phases.yaml
run --resume nowhere
check nowhere.yaml
init
init
init --force
init new.yaml
plan new.yaml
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

# That a release refuses a command which it does not have is no promise.
while read -r verb rest; do
    [ ! -e "$here/help/depbench.$verb.txt" ] || record <<<"$verb $rest"
done <<'END'
compare runs/phases nowhere
compare runs/phases runs/paired
calibrate nowhere
history nowhere
man pages
reproduce
reproduce nothing
explain nowhere.yaml
explain --target nothing
audit nowhere.yaml
audit --print-catalogue
audit --resume nowhere
audit --target depfast-raft --only nothing
END

shopt -s nullglob
for file in "$here"/examples/experiments/papers/*.yaml; do
    figure=$(basename "$file" .yaml)
    record <<<"reproduce $figure --write $figure.yaml"
done
