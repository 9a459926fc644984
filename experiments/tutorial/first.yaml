# yaml-language-server: $schema=../depbench.schema.json
#
# The first experiment of docs/start/tutorial.md.

name: first
description: DepFast-Raft while the packets of one follower are delayed.

cluster: {local: {servers: 3, machine: {link_latency: 2ms}}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 4}
phases: {warmup: 1s, baseline: 3s, fault: 4s, recovery: 2s}
faults:
  - name: slow
    type: {net.delay: {delay: 100ms}}
    on: {role: follower}
