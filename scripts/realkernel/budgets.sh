# Checks that each budget holds a busy server back, over SSH and in a local cluster on n1. Sourced by realkernel.sh.
# shellcheck shell=bash disable=SC2154

budgets() {
    local where
    for where in inventory local; do
        step "every budget, with \`cluster: $where\`"
        run_with_budget $where 'cpu: 0.1cpu' 'clients: 64'
        expect_between 'CPUs used' "$(server_cpus)" 0.05 0.12
        # The page cache of the log fills the memory, which takes a while. The kernel may charge a few pages beyond the limit.
        warmup=20s run_with_budget $where 'memory: 96MiB' 'clients: 2, value: 256kB'
        expect_between 'MiB of memory' "$(server_peak_mib)" 64 97
        run_with_budget $where 'disk_throughput: 1MB/s' 'clients: 1, value: 50kB'
        expect_between 'writes of 50 kB a second' "$(baseline_value rps)" 5 22
        run_with_budget $where 'disk_iops: 40/s' 'clients: 1'
        expect_between 'synced writes a second' "$(baseline_value rps)" 5 44
        # The delays are long, so that one can be told from two on a slow machine.
        run_with_budget $where 'disk_latency: 300ms' 'clients: 1'
        expect_between 'ms for a synced write' "$(baseline_value p50_ms)" 300 570
    done
    run_with_budget local 'link_latency: 150ms' 'clients: 1'
    expect_between 'ms for a round trip' "$(baseline_value p50_ms)" 300 440
    run_with_budget local 'cpu: 1cpu' 'clients: 1' '{name: flood, type: {disk.contention: {}}, on: {node: s1}}'
    expect_between 'MB/s of a flood under the default budget' "$(flood_megabytes)" 2 12
    clean 'after the budgets'
}

# Debian 12's kernel drops the direct I/O of a loop device on such a disk, unless it is told the size of the sectors.
large_sectors() {
    step 'a memory limit on a disk with sectors of 4096 bytes'
    on n1 'bash -eu' >"$dir/sectors.log" 2>&1 <<'END' || fail "the run failed: $(cat "$dir/sectors.log")"
cd "$(mktemp -d -p /var/tmp)"
truncate -s 1300M disk
device=$(losetup --find --show --direct-io=on --sector-size 4096 disk)
trap 'umount state; losetup -d "$device"; rm -r "$PWD"' EXIT
mkfs.ext4 -q -m 0 -J size=8 -N 1000 "$device" && mkdir state && mount "$device" state
cat >sectors.yaml <<YAML
name: large-sectors
cluster: {local: {servers: 1, budget: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 16, value: 16KiB, keys: {uniform: {count: 2000}}, preload: 2000}
phases: {warmup: 1s, baseline: 3s, fault: 20s}
faults: [{name: slow, type: {memory.limit: {bytes: 30MB}}, on: {node: s1}}]
YAML
DEPBENCH_STATE_DIR=$PWD/state timeout -s INT -k 10 120 depbench run -q sectors.yaml --out out </dev/null
END
    cat "$dir/sectors.log"
}

# Leaves the results in $dir/out.
run_with_budget() { # inventory or local, a field of `machine`, fields of the workload, optionally a fault
    local nodes='servers: 1'
    [ "$1" = local ] || nodes='file: inventory.yml'
    echo "$2"
    cat >"$dir/budget.yaml" <<END
name: budget
cluster: {$1: {$nodes, disk: {own: 768MiB}, machine: {$2}}}
replicas: 1
targets: [{depfast-raft: {}}]
workload: {$3, keys: {uniform: {count: 4}}}
phases: {warmup: ${warmup:-2s}, baseline: 6s${4:+, fault: 8s}}
faults: [${4:-}]
END
    rm -rf "$dir/out"
    if [ "$1" = local ]; then
        # shellcheck disable=SC2016
        on n1 'cd "$(mktemp -d)" && trap "rm -r $PWD" EXIT && cat >budget.yaml && depbench run budget.yaml --out out >&2 && tar -c out' \
            <"$dir/budget.yaml" | tar -xmC "$dir"
    else
        inside "$program" run "$dir/budget.yaml" --out "$dir/out"
    fi >"$dir/budget.log" 2>&1 || fail "the run failed: $(cat "$dir/budget.log")"
}

expect_between() { # what, value, minimum, maximum
    echo "  $2 $1"
    awk -v value="$2" -v min="$3" -v max="$4" 'BEGIN { exit !(value >= min && value <= max) }' || fail "expected $3 to $4"
}

columns() { # names, separated by spaces; CSV file
    awk -F, -v names="$1" 'NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; count = split(names, name, " "); next }
        { for (i = 1; i <= count; i++) printf "%s%s", $at[name[i]], i < count ? " " : "\n" }' "$2"
}

baseline_value() { columns "phase $1" "$dir/out/trials.csv" | awk '$1 == "baseline" { print $2 }'; }

samples() { # scope, column: prints the node, the time and the value
    columns "scope node at_s $2" "$dir"/out/trials/*/1/nodes.csv | sed -n "s/^$1 //p"
}

# The largest increase per second that any node's samples have between two times.
highest_rate() { # from, to, unit
    awk -v from="$1" -v to="$2" -v unit="$3" '$2 < from || $2 > to { next }
        $1 in since { rate[$1] = ($3 - first[$1]) / ($2 - since[$1]); next }
        { since[$1] = $2; first[$1] = $3 }
        END { for (node in rate) if (rate[node] > max) max = rate[node]; print max / unit }'
}

server_cpus() { samples server cpu_ns | highest_rate 2 8 1e9; }

flood_megabytes() { samples node disk_write_bytes | grep ^s1 | highest_rate 10 16 1e6; }

server_peak_mib() { samples server memory_bytes | awk '$3 > max { max = $3 } END { print max / 1048576 }'; }
