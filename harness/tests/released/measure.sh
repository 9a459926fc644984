#!/usr/bin/env bash
# The part of scripts/pin-release.sh that makes the `depbench` in PATH write every kind of result that it knows, below `results`.
# The file `results.txt` gets the exit code and the arguments of each command.
set -euo pipefail
mkdir -p results/experiments results/runs
cd results

has_command() { [ -e "../help/depbench.$1.txt" ]; }
has_field() { grep -q "\"$1\": {" ../schema.json; }
# Prints a piece of an experiment, if the release knows the field.
with() { ! has_field "$1" || echo "$2"; }

record() { # a pattern for the exit codes that show a useful result, arguments
    local code=0
    depbench "${@:2}" || code=$?
    echo "$code ${*:2}" >>../results.txt
    [[ $code =~ ^$1$ ]] || { echo "depbench ${*:2} ended with $code." >&2 && exit 1; }
}
experiment() { # name; standard input has the rest
    { echo "name: $1" && cat; } >"experiments/$1.yaml"
}
run() { # exit codes, name
    experiment "$2"
    record "$1" run --quiet "experiments/$2.yaml" --out "runs/$2"
    [ "$2" = crash ] || jq -e '.invalid == []' "runs/$2/verdict.json" >/dev/null
}

run 0 phases <<END
cluster: {local: {servers: 3, clients: 1, disk: {own: 128MiB}}}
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
$(with figures 'figures:
  - name: own
    title: A distant follower
    panels: [{title: Throughput, draw: bars, by: [faults.far.type.net.delay.delay]}]
    published:
      source: an example
      data: |
        faults.far.type.net.delay.delay,throughput,baseline_throughput
        20ms,40,40
        40ms,40,40')
$(with claims '    claims: [{says: Half of the throughput remains., section: §1, of: throughput, at_least: 0.5x}]')
END

# Some releases leave the expectation undecided on a busy machine.
run '[02]' paired <<END
cluster: {local: {servers: 3, clients: 1, disk: {own: 128MiB}}}
targets: [{depfast-copilot: {}}]
workload: {clients: 4, connections: 2, mode: {open: {rate: 40/s}}}
phases: {warmup: 1s, baseline: 3s, paired: {windows: 6, on: 2s, off: 2s$(with hold ', hold: 8s')}}
faults:
  - {name: far, type: {net.delay: {delay: 20ms}}, on: {role: pilot}}
expect:
  - {of: throughput, at_least: 0.5x}
END

! has_field find || run 0 searches <<'END'
cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 2, connections: 1, think: 20ms, find: {max_throughput: {up_to: 2}}}
phases: {warmup: 1s, baseline: 3s, fault: 3s}
faults:
  - {name: far, type: {net.delay: {delay: 80ms}}, find: {from: {net.delay: {delay: 60ms}}}, on: {role: leader}}
END

! has_field compare || run '[02]' sides <<'END'
cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 4, connections: 2, mode: {open: {rate: 40/s}}}
phases: {warmup: 1s, baseline: 2s}
compare: {reference: {}, candidate: {}, metrics: [throughput]}
trials: 2
END

# The member is killed during the fault. Before version 0.2.0, that left a run undecided instead of failing it.
! has_field start || run '[12]' crash <<END
cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets:
  - command:
      name: mortal
      driver: redis
      port: 6379
      durability: memory
      start: [timeout, --foreground, -sKILL, "10", depbench, serve, raft, --id=1, --durability=memory, "--data={data}", "--member=1={address}:7000,{address}:{port}"]
      $(with gauges 'metrics: {command: [echo, queue 1], gauges: [queue]}')
workload: {clients: 4, connections: 2, mode: {open: {rate: 40/s}}}
phases: {warmup: 1s, baseline: 3s, fault: 10s}
faults:
  - {name: far, type: {net.delay: {delay: 20ms}}, on: {node: s1}}
$(with never 'expect: [{never: memory-growth}]')
END

if has_command compare; then
    record '[02]' compare runs/phases/metrics.json runs/phases --out comparison
    mkdir history
    record 0 history runs/phases --out history/history.csv
fi

# A figure of the papers takes many minutes, so a finished run takes its place in a series.
if has_field claims; then
    mkdir -p papers/experiments
    cp experiments/phases.yaml papers/experiments/atc22-fig5.yaml
    ln -s ../runs/phases papers/atc22-fig5
    record 0 reproduce --resume papers
fi

# The tests measure this again, and a single member is explained within seconds.
if has_command explain; then
    experiment explained <<'END'
cluster: {local: {servers: 1, budget: none, disk: shared}}
targets: [{depfast-raft: {}}]
END
    record 0 explain experiments/explained.yaml --out explanation
fi

# Raft keeps a leader that is merely distant, so this audit has a finding.
if has_command audit; then
    cat >experiments/catalogue.yaml <<'END'
workload: {clients: 4, think: 40ms, timeout: 2s}
scenarios:
  - name: distant
    roles: [leader]
    faults: [{type: {net.delay: {delay: 100ms}}}]
END
    # Resuming an audit starts its cluster, which is quick without budgets and disks.
    experiment audited <<'END'
cluster: {local: {servers: 3, budget: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
END
    record 1 audit --quiet experiments/audited.yaml --catalogue experiments/catalogue.yaml --out audit
    record 0 audit --overview audit --out overview
fi
