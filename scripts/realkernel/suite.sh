# What depbench does on machines with Debian's own kernel, from their preparation to their power loss; sourced by
# realkernel.sh.
# shellcheck shell=bash disable=SC2154

suite() {
    kinds='cpu.quota: {share: 20%}
cpu.quota: {share: 20%, of: usage}
cpu.contention: {weight: 15x}
memory.limit: {bytes: 2MB}
memory.contention: {bytes: 64MiB}
disk.throughput: {rate: 32KB/s}
disk.iops: {rate: 50/s}
disk.contention: {writers: 8}
disk.latency: {delay: 200ms, by: dm-delay}
disk.latency: {delay: 200ms, on: all, by: dm-delay}
disk.latency: {delay: 200ms, by: fuse}
disk.stall: {}
net.delay: {delay: 40ms}
net.delay: {delay: 40ms, direction: both}
net.loss: {share: 10%}
net.loss: {share: 10%, direction: in}
net.reorder: {share: 20%, delay: 10ms}
net.duplicate: {share: 10%}
net.corrupt: {share: 10%}
net.rate: {rate: 10KB/s}
net.rate: {rate: 10KB/s, direction: in}
net.partition: {}
process.pause: {}
process.kill: {restart: 3s}'
    types=()
    local name
    for name in $("$program" list | grep -oE '^  [a-z]+\.[a-z]+ '); do
        grep -q "^$name:" <<<"$kinds" || fail "the suite does not inject $name"
    done
    everything
}

short() {
    kinds='cpu.quota: {share: 20%}
memory.limit: {bytes: 2MB}
disk.throughput: {rate: 32KB/s}'
    types=(--type disk.throughput --type memory.limit --type net.partition)
    is_emulated || kinds+=$'\nnet.delay: {delay: 40ms}\nprocess.kill: {restart: 3s}\ndisk.latency: {delay: 200ms, by: dm-delay}'
    everything
}

everything() {
    step 'the root file system and the kernel'
    build uml
    step 'the machines start'
    # Emulated, one server and its load are enough.
    is_emulated && count=2 || count=4
    up "$count" "$program"
    on n1 'uname -r; cat /sys/fs/cgroup/cgroup.controllers'
    prepare
    power_experiment
    step 'what can be injected'
    inside "$program" check --all-faults "$dir/power.yaml" >"$dir/checked" || fail "not everything: $(cat "$dir/checked")"
    cat "$dir/checked"
    # A kernel that has everything gets nothing in its place.
    local means
    for means in 'cgroup quota' 'cgroup v2 memory.high with swap space of its own' 'cgroup v2 io.max' netem tbf; do
        grep -E "$means .* taken" "$dir/checked" >/dev/null || fail "nothing is injected by $means"
    done
    measure
    every_fault
    on_a_disk_of_the_machines
    large_sectors
    [ "$verb" = short ] || budgets
    all_killed
    power_loss
    as_they_were
    down
    [ ! -e "/run/netns/$tag" ] || fail 'the network of the machines is still there'
    step 'everything was done'
}

step() { printf '\n== %s (%ss)\n' "$*" "$SECONDS"; }

play() { # playbook
    ANSIBLE_CONFIG=$here/../ansible/ansible.cfg inside ansible-playbook -i "$dir/inventory.yml" "$here/../ansible/$1.yml" >"$dir/played" 2>&1 ||
        fail "the playbook: $(cat "$dir/played")"
    sed -n '/^PLAY RECAP/,$ p' "$dir/played"
}

prepare() {
    local i
    for i in $(seq 1 "$count"); do on "n$i" "$settings" >"$dir/n$i.before"; done
    step 'the playbook prepares them'
    play site
    again site
    for i in $(seq 1 "$count"); do
        on "n$i" "$speed" | sort -u | { ! grep -vE '\[never\]|^performance$'; } || fail "n$i is not set up"
    done
    on n1 'findmnt /srv/depbench'
}

# What changes speed behind the back of a measurement, where the kernel has it.
speed='cat /sys/kernel/mm/transparent_hugepage/enabled /sys/devices/system/cpu/cpufreq/policy*/scaling_governor 2>/dev/null; true'

again() { # playbook
    step "$1.yml changes nothing the second time"
    play "$1"
    [ "$(grep -c ' changed=0 ' "$dir/played")" = "$count" ] || fail "something changed: $(cat "$dir/played")"
}

# All that the playbook may touch, but for modules and for settings that end with the kernel.
settings='find /etc /usr/local /srv /var/lib/depbench ! -type d -printf "%p %m %u %g %s\n" 2>/dev/null | sort
ls -d /var/lib/depbench /srv/* 2>/dev/null; grep -E " (/srv|/var/lib/depbench)" /proc/mounts; true'

as_they_were() {
    step 'the teardown: the machines are as they were'
    play teardown
    local i
    for i in $(seq 1 "$count"); do
        diff "$dir/n$i.before" <(on "n$i" "$settings") || fail "after the teardown n$i is not as it was"
        rm "$dir/n$i.before"
    done
    again teardown
}

experiment() { # name, phases, faults, more of the cluster: prints an experiment on these machines
    cat <<END
name: $1
cluster: {inventory: {file: inventory.yml${4:-, disk: {own: 128MiB\}}}}
targets: [{depfast-raft: {}}]
workload: {clients: 4, connections: 2}
phases: {$2}
faults:
$3
END
}

measure() {
    step 'what was asked for against what was got'
    on n1 "depbench bench faults --csv /tmp/faults.csv ${types[*]}" 2>&1
    on n1 'cat /tmp/faults.csv; rm /tmp/faults.csv' >"$dir/faults.csv"
    # What the machines' own machine was too busy for is not measured; the lines above say what is inside of the stated
    # tolerance. Here the question is whether a fault does what it says at all.
    python3 - "$dir/faults.csv" <<'END' || fail 'a fault is far from what was asked for, or could not be measured'
import csv, sys
# One slow CPU gives no useful ratios for a group beside the fault.
rows = [row for row in csv.DictReader(open(sys.argv[1])) if not row["quantity"].startswith("bystander")]
def kind(row):
    return row["fault"].split("=")[0]
def near(row):
    asked, got = float(row["asked"]), float(row["got"])
    # The FUSE layer sleeps, and a sleep on this kernel ends up to two ticks of 10 ms late.
    late_ms = 20 if "by=fuse" in row["fault"] and got > asked else 10
    return abs(got - asked) <= 0.2 * asked + (late_ms if row["unit"] == "ms" else 5)
limits = {"memory.limit", "net.rate", "disk.throughput", "disk.iops"}
kept = limits & {kind(row) for row in rows if row["got"] and near(row)}
def far(row):
    if not row["got"]:
        return "the rest of the machine" not in row["reason"]
    # A server too slow for one of a fault's limits has not reached it.
    return not near(row) and not (kind(row) in kept and float(row["got"]) < float(row["asked"]))
bad = [row for row in rows if far(row)]
for row in bad:
    print(row["fault"], row["beside"], "asked", row["asked"], "got", row["got"] or row["reason"])
sys.exit(bool(bad))
END
}

every_fault() {
    step 'every fault, from the file to the report'
    # A disk has either dm-delay or the FUSE layer for a whole run.
    local layered='by: fuse|^disk.stall'
    run_faults "$(grep -vE "$layered" <<<"$kinds")"
    [ "$verb" = short ] || run_faults "$(grep -E "$layered" <<<"$kinds")"
}

run_faults() { # one fault on each line
    local all kinds=$1
    all=$(wc -l <<<"$kinds")
    experiment every-fault 'warmup: 2s, baseline: 4s, fault: 16s, recovery: 4s' \
        "  - {name: slow, type: {process.pause: {}}, on: {node: n1, allow_majority: true}}
sweep:
  faults.slow.type:
$(sed 's/.*/    - {&}/' <<<"$kinds")" >"$dir/every-fault.yaml"
    rm -rf "$dir/out"
    inside "$program" run "$dir/every-fault.yaml" --out "$dir/out" || [ $? = 2 ] || fail 'the run broke off'
    # Each `tc` takes up to a second here, so a busy host can make a fault late. Such trials get one more chance.
    local late
    mapfile -t late < <(grep -l '"fault-late"' "$dir"/out/trials/*/1/trial.json)
    if [ "${#late[@]}" -gt 0 ]; then
        rm -r "${late[@]%/trial.json}"
        inside "$program" run --resume "$dir/out" || [ $? = 2 ] || fail 'the resumed run broke off'
    fi
    [ -s "$dir/out/report.html" ] || fail 'there is no report'
    python3 - "$dir/out/trials.csv" "$all" <<'END' || fail 'not every fault was in'
import csv, sys
rows = list(csv.DictReader(open(sys.argv[1])))
cells = {row["cell"] for row in rows}
bad = {(row["cell"], row["reason"]) for row in rows if "true" != row["valid"] or "true" != row["complete"]}
for cell, reason in bad:
    print(cell, reason)
print(len(cells), "faults,", len(bad), "of them not in or not out again")
sys.exit(bool(bad) or len(cells) != int(sys.argv[2]))
END
    clean 'after the run'
}

# Not in a file system of their own, but on the machine's.
on_a_disk_of_the_machines() {
    step 'faults of the disk that the playbook mounted'
    experiment shared 'warmup: 2s, baseline: 4s, fault: 8s, recovery: 2s' \
        "  - {name: slow, type: {disk.throughput: {rate: 32KB/s}}, on: {node: n1, allow_majority: true}}
sweep: {faults.slow.type: [{disk.throughput: {rate: 32KB/s}}, {disk.iops: {rate: 50/s}}]}" ' ' >"$dir/shared.yaml"
    rm -rf "$dir/out"
    inside "$program" run "$dir/shared.yaml" --out "$dir/out" || fail 'the run broke off, or a fault was not in'
    clean 'after the run'
}

# What depbench could have left on a machine; nothing when it is clean.
leftovers='find /sys/fs/cgroup -name "depbench*"; find /var/lib/depbench /srv/depbench -type f ! -name gate 2>/dev/null; losetup -a | grep depbench
grep -h depbench /sys/block/dm-*/dm/name 2>/dev/null; tc qdisc show | grep -E "qdisc (netem|tbf|prio|htb)"; ip -o link | grep -o "db-[^:@ ]*"; iptables-save | grep DEPBENCH
grep depbench /proc/mounts | grep -v " /srv/depbench "; pgrep -a depbench; true'

clean() { # when
    # Whoever lost its controller undoes everything by itself, in its own time.
    local until=$((SECONDS + 60))
    for i in $(seq 1 "$count"); do
        while left=$(on "n$i" "$leftovers") && [ -n "$left" ]; do
            [ "$SECONDS" -lt "$until" ] || fail "$1, n$i has: $left"
            sleep 1
        done
    done
    echo 'nothing is left on any machine'
}

power_experiment() {
    experiment power 'warmup: 2s, baseline: 3s, fault: 600s' \
        '  - {name: slow, type: {net.delay: {delay: 40ms}}, on: {node: n1, allow_majority: true}}
  - {name: throttled, type: {disk.throughput: {rate: 1MB/s}}, on: {node: n1, allow_majority: true}}
  - {name: late, type: {disk.latency: {delay: 200ms, by: dm-delay}}, on: {node: n1, allow_majority: true}}' ', disk: {own: 128MiB}, rejoin_within: 5s' >"$dir/power.yaml"
}

# Starts a run and waits until all of its faults are in.
faults_come_in() {
    local until=$((SECONDS + 600))
    rm -rf "$dir/power"
    # Not by `inside`: what is killed is to be the controller itself.
    nsenter --net="/run/netns/$tag" "$program" run "$dir/power.yaml" --out "$dir/power" >"$dir/power.log" 2>&1 &
    running=$!
    until [ "$(cat "$dir"/power/trials/*/1/events.csv 2>/dev/null | grep -c fault-effective)" = 3 ]; do
        kill -0 "$running" 2>/dev/null || fail "the run ended early: $(tail -n 20 "$dir/power.log")"
        [ "$SECONDS" -lt "$until" ] || fail "the faults did not come in: $(tail -n 20 "$dir/power.log")"
        sleep 1
    done
    on n1 'dmsetup table' | grep ^depbench- || fail 'no device delays the disk of n1'
}

journal_stands() {
    left=$(on n1 'find /srv/depbench -type f ! -name gate')
    [ -n "$left" ] || fail 'the journal of n1 is empty: nothing shows that heal had to do anything'
    echo "$left"
}

all_killed() {
    step 'controller, agent and guardian are killed in the middle of faults'
    faults_come_in
    # Those of n1 first: an agent that is left behind would undo everything itself.
    on n1 'pkill -9 -x depbench'
    kill -9 "$running"
    wait "$running" || true
    running=
    journal_stands
    inside "$program" heal "$dir/power.yaml"
    clean 'after everything was killed'
}

power_loss() {
    step 'a machine loses its power in the middle of faults'
    faults_come_in
    crash 1
    wait "$running" || true
    running=
    boot 1
    await 1
    journal_stands
    inside "$program" heal "$dir/power.yaml"
    clean 'after heal'
}
