# yaml-language-server: $schema=depbench.schema.json
#
# This example requires the Debian package zookeeper. The warmup is long because Java's JIT compiler needs half a minute.

name: zookeeper
description: ZooKeeper while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1}}
targets: [{zookeeper: {endpoints: leader}}]
workload: {clients: 32, keys: {uniform: {count: 10000}}}
phases: {warmup: 30s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
trials: 3
