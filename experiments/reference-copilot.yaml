# yaml-language-server: $schema=depbench.schema.json
#
# This example measures the Go implementations of Copilot, Multi-Paxos and EPaxos that Copilot's authors published. Build
# https://github.com/princeton-sns/copilot, and set `path` to the directory with the programs `master` and `server`. Each
# Copilot replica needs two CPUs, so use separate machines for a fair comparison. The run takes four minutes.

name: reference-copilot
description: Three protocols of the authors' Copilot code while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1}}
targets: [{reference-copilot: {path: ./copilot/bin, protocol: copilot, durability: memory}}]
workload: {clients: 64, connections: 16}
phases: {warmup: 5s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
sweep:
  targets.reference-copilot.protocol: [copilot, multi-paxos, epaxos]
