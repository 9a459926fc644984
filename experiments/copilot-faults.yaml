# yaml-language-server: $schema=depbench.schema.json
#
# This experiment slows, kills and pauses a follower or a pilot (one of the two leaders) of DepFast-Copilot, with three and
# with five replicas. Writes are synced to disk, so that a killed replica can rejoin. The run fails if the cluster does not keep up
# with the offered load, or if a history is not linearizable.
#
# The run takes about half an hour. To measure a single case, remove the others from the sweep.

name: copilot-faults
description: A durable DepFast-Copilot cluster that is offered 500 requests/s while one replica is slow, dead or stopped.

# The cap keeps CPU contention severe on a large machine, where the server would otherwise keep more than it needs.
cluster: {local: {servers: 3, clients: 1, budget: {at_most: 1cpu}}}
targets: [{depfast-copilot: {durability: fsync}}]
workload:
  clients: 64
  connections: 16
  write: 50%
  sample_keys: 8
  keys: {uniform: {count: 1000}}
  mode: {open: {rate: 500/s, arrivals: constant}}
phases: {warmup: 3s, baseline: 3s, fault: 5s, recovery: 3s}
trials: 3
faults:
  - name: fault
    type: {cpu.quota: {share: 5%, of: usage}} # replaced by each value of the sweep
    on: {role: follower}
sweep:
  cluster.local.servers: [3, 5]
  faults.fault.on.role: [follower, pilot]
  faults.fault.type:
    - cpu.quota: {share: 5%, of: usage}
    - cpu.quota: {share: 25%, of: usage}
    - cpu.contention: {weight: 15x}
    - net.delay: {delay: 40ms}
    - memory.limit: {share: 50%}
    - memory.contention: {bytes: 32MiB, rate: 100MB/s}
    - process.kill: {restart: 2s}
    - process.pause: {}
expect:
  - {of: throughput, at_least: 0.9x}
