# yaml-language-server: $schema=depbench.schema.json
#
# Finds the delays at which etcd loses a tenth and a half of its throughput, and elects another leader.

name: danger-zone
description: How much delay etcd bears, on a follower and on its leader.

cluster: {local: {servers: 3}}
targets: [{etcd: {endpoints: leader}}]
phases: {warmup: 2s, baseline: 5s, fault: 8s}
faults:
  - name: slow
    type: {net.delay: {delay: 2s}}
    find: {from: {net.delay: {delay: 200us}}}
    on: {role: follower}
sweep:
  faults.slow.on.role: [follower, leader]
