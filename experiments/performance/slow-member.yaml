# yaml-language-server: $schema=../depbench.schema.json
#
# What one slow member costs DepFast-Raft. It requires root. Allow 7 minutes on two cores.

name: slow-member
description: DepFast-Raft with a slow follower or leader.

# No fault here targets the disk, and creating separate disks would only add time.
cluster: {local: {servers: 3, disk: shared}}
workload: {clients: 64, connections: 64, value: 16B, keys: {uniform: {count: 1000}}}
targets:
  - depfast-raft: {}
phases: {warmup: 1s, baseline: 2s, fault: 5s}
faults:
  - {name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}
cases:
  - {labels: {fault: 5 % of its CPU}}
  - {labels: {fault: packets 40 ms late}, set: {faults.slow.type: {net.delay: {delay: 40ms}}}}
sweep:
  faults.slow.on.role: [follower, leader]
  targets.depfast-raft.mitigation: [false, true]
trials: 5
skip_impossible: true
