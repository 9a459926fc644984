# yaml-language-server: $schema=depbench.schema.json
#
# A small effect is lost between trials that differ by a fifth. Here the fault comes and goes ten times within one trial, in
# random order, and each window with it is compared with its neighbour without it.
# The run fails if DepFast-Raft does not keep what its paper promises. `depbench bench tolerance` does this for every fault.

name: paired-windows
description: DepFast-Raft at a fixed rate while the fault on one follower comes and goes.

cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
workload: {clients: 256, connections: 16, mode: {open: {rate: 1000/s, arrivals: poisson}}}
phases: {warmup: 5s, baseline: 5s, paired: {windows: 10, on: 5s, off: 5s}}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%}}
    on: {role: follower}
expect:
  - {of: throughput, at_least: 0.95x}
  - {of: p99, at_most: 1.1x}
