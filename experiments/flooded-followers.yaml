# yaml-language-server: $schema=depbench.schema.json
#
# A program floods the disks of two followers of five, once with large writes and once with small synced ones. Each server
# has a budget for its disk, so the flood stays on the nodes that are hit, and the other three still form a fast majority.
# locality.csv shows how long a flush took on those three with and without the flood. Run it as root.
# To see the flood reach all nodes, add: --set cluster.local.disk=shared

name: flooded-followers
description: DepFast-Raft and etcd with five replicas, while the disks of two followers are flooded.

cluster: {local: {servers: 5, clients: 1}}
targets: [{depfast-raft: {}}, {etcd: {endpoints: leader, pre_vote: true}}]
workload: {clients: 64, connections: 16}
phases: {warmup: 3s, baseline: 3s, fault: 5s}
faults:
  - name: flood
    type: {disk.contention: {}}
    on: {role: follower, count: minority}
cases:
  - labels: {writes: large}
  - labels: {writes: small}
    set: {faults.flood.type: {disk.contention: {block: 4KiB, sync: fsync, writers: 4}}}
expect:
  - {of: throughput, at_least: 0.9x}
measure: {until: decided, longest: 3m}
