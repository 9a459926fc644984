# yaml-language-server: $schema=../depbench.schema.json
#
# What one slow member costs DepFast-Raft. It requires root. Allow 3 minutes on two cores.

name: slow-member
description: DepFast-Raft with a slow follower or leader.

# No fault here targets the disk, and creating separate disks would only add time.
cluster: {local: {servers: 3, disk: shared}}
workload: {clients: 64, connections: 64, value: 16B, keys: {uniform: {count: 1000}}}
targets:
  - depfast-raft: {}
# Two seconds are enough to prove a fault, so a trial needs no hold and has a fixed length.
phases: {warmup: 2s, baseline: 2s, paired: {on: 2s, off: 1s, hold: 0s, windows: 8}}
faults:
  - {name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}
cases:
  - {labels: {fault: 5 % of its CPU}}
  - {labels: {fault: packets 40 ms late}, set: {faults.slow.type: {net.delay: {delay: 40ms}}}}
sweep:
  faults.slow.on.role: [follower, leader]
  targets.depfast-raft.mitigation: [false, true]
# This combination is in mitigated-leader.yaml.
exclude: [{faults.slow.on.role: leader, targets.depfast-raft.mitigation: true}]
skip_impossible: true
