# yaml-language-server: $schema=../depbench.schema.json
#
# What one slow member costs each system. It requires root, and skips the systems that are not installed. Allow 13 minutes on
# two cores. Name your build of the Copilot paper's code with --set targets.reference-copilot.path=DIR.

name: systems
description: Thirteen systems with one member at 5 % of its CPU budget.

# No fault here targets the disk, and creating separate disks would only add time.
cluster: {local: {servers: 3, disk: shared}}
workload: {clients: 64, connections: 64, value: 16B, keys: {uniform: {count: 1000}}}
targets:
  - depfast-raft: {}
  - depfast-copilot: {}
  - reference-copilot: {path: ~/copilot/bin}
  - etcd: {endpoints: leader, pre_vote: true}
  - zookeeper: {endpoints: leader}
  - nats: {}
  - galera: {}
  - mongodb: {}
  - postgres: {}
  - redis: {}
  - valkey: {}
# Two seconds are enough to prove a fault, so a trial needs no hold and has a fixed length.
phases: {warmup: 2s, baseline: 2s, paired: {on: 2s, off: 1s, hold: 0s, windows: 8}}
faults:
  - {name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}
sweep:
  faults.slow.on.role: [follower, leader]
cases:
  - {labels: {system: DepFast-Raft}, targets: [depfast-raft]}
  - {labels: {system: DepFast-Copilot}, targets: [depfast-copilot]}
  # A slow pilot requires a whole core for each replica, and without takeovers the load may last only 29 s.
  - labels: {system: reference Copilot}
    targets: [reference-copilot]
    set: {targets.reference-copilot.fast_takeover: never, phases.paired.windows: 7, sweep.faults.slow.on.role: [follower]}
  - {labels: {system: reference Multi-Paxos}, targets: [reference-copilot], set: {targets.reference-copilot.protocol: multi-paxos}}
  - {labels: {system: reference EPaxos}, targets: [reference-copilot], set: {targets.reference-copilot.protocol: epaxos}}
  - {labels: {system: etcd}, targets: [etcd]}
  - {labels: {system: ZooKeeper}, targets: [zookeeper], set: {phases.warmup: 15s}}
  - {labels: {system: NATS}, targets: [nats]}
  - {labels: {system: Galera}, targets: [galera]}
  - {labels: {system: MongoDB}, targets: [mongodb]}
  - {labels: {system: PostgreSQL}, targets: [postgres]}
  # These run as a single server, which counts as the leader.
  - {labels: {system: Redis}, targets: [redis], set: {sweep.faults.slow.on.role: [leader]}}
  - {labels: {system: Valkey}, targets: [valkey], set: {sweep.faults.slow.on.role: [leader]}}
skip_impossible: true
