# yaml-language-server: $schema=depbench.schema.json
#
# In etcd and ZooKeeper, every member accepts requests. A client that uses a slow follower is slow even if the rest of the
# system is not. This experiment compares clients that are spread over all members, as these systems' own clients are, with
# clients that all connect to the leader.
#
# It requires the packages etcd-server and zookeeper. The warmup is long because Java's JIT compiler needs half a minute.

name: endpoints
description: etcd and ZooKeeper with one slow follower, and clients at all members or at the leader only.

cluster: {local: {servers: 3, clients: 1}}
targets:
  - etcd: {}
  - zookeeper: {}
workload: {clients: 64, connections: 16}
phases: {warmup: 30s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
sweep:
  targets.etcd.endpoints: [all, leader]
  targets.zookeeper.endpoints: [all, leader]
trials: 3
