# yaml-language-server: $schema=../depbench.schema.json
#
# What a slow leader costs DepFast-Raft if it hands over. It requires root. Allow 2 minutes on two cores.

name: mitigated-leader
description: The first five seconds of a slow leader, with mitigation.

# No fault here targets the disk, and creating separate disks would only add time.
cluster: {local: {servers: 3, disk: shared}}
workload: {clients: 64, connections: 64, value: 16B, keys: {uniform: {count: 1000}}}
targets:
  - depfast-raft: {mitigation: true}
# Clearing the fault does not undo a hand-over, so this needs plain trials instead of paired windows.
phases: {warmup: 2s, baseline: 2s, fault: 5s}
faults:
  - {name: slow, type: {cpu.quota: {share: 5%}}, on: {role: leader}}
cases:
  - {labels: {fault: 5 % of its CPU}}
  - {labels: {fault: packets 40 ms late}, set: {faults.slow.type: {net.delay: {delay: 40ms}}}}
trials: 6
skip_impossible: true
