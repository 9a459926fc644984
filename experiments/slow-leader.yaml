# yaml-language-server: $schema=depbench.schema.json
#
# The leader orders every write, so a slow leader slows the whole system until another member takes over, if one ever does.
# `resolve: once` keeps the fault on the node that was the leader when the fault began. This example requires the package
# etcd-server.

name: slow-leader
description: DepFast-Raft and etcd while the leader has 50 %, and then 5 %, of its usual CPU time.

cluster: {local: {servers: 3, clients: 1}}
targets:
  - depfast-raft: {}
  - etcd: {}
workload: {clients: 64, connections: 16}
phases: {warmup: 5s, baseline: 10s, fault: 20s, recovery: 10s}
faults:
  - name: slow-leader
    type: {cpu.quota: {share: 50%, of: usage}}
    on: {role: leader, resolve: once}
sweep:
  faults.slow-leader.type.cpu.quota.share: [50%, 5%]
trials: 3
