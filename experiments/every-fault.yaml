# yaml-language-server: $schema=depbench.schema.json
#
# This sweep injects six faults into one follower, one at a time: the CPU, disk and network faults of the DepFast papers, and
# short pauses. `depbench list` shows the other fault types.
#
# The papers' memory limit is left out, because it has no effect on a server that uses less than 50 MB, and the trial would
# be invalid. For a target that uses more, add this to the sweep:
#     - memory.limit: {bytes: 50MB}

name: every-fault
description: One follower of DepFast-Raft under each fault in turn.

# The cap keeps CPU contention severe on a large machine, where the server would otherwise keep more than it needs.
cluster: {local: {servers: 3, clients: 1, budget: {at_most: 1cpu}}}
targets: [{depfast-raft: {}}]
workload: {clients: 64, connections: 16}
phases: {warmup: 5s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow
    type: {cpu.quota: {share: 5%, of: usage}} # replaced by each value of the sweep
    on: {role: follower}
sweep:
  faults.slow.type:
    - cpu.quota: {share: 5%, of: usage}
    - cpu.contention: {weight: 15x}
    - disk.throughput: {rate: 128KB/s}
    - disk.contention: {writers: 4}
    - net.delay: {delay: 40ms}
    - process.pause: {for: 100ms, period: 1s}
trials: 3
