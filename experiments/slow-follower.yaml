# yaml-language-server: $schema=depbench.schema.json
#
# Do the clients notice that one follower is slow? This experiment measures DepFast-Raft and etcd under the same load and the
# same fault, with three trials each. It requires the package etcd-server.

name: slow-follower
description: DepFast-Raft and etcd while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1}}
targets:
  - depfast-raft: {}
  - etcd: {}
workload: {clients: 64, connections: 16}
phases: {warmup: 5s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
trials: 3
