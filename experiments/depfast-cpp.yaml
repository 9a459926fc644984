# yaml-language-server: $schema=depbench.schema.json
#
# This example measures the C++ code of the DepFast papers. Build https://github.com/stonysystems/depfast-ae (branch atc_ae),
# and set `path` to that checkout.

name: depfast-cpp
description: Raft and Copilot of the papers' C++ artifact while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-cpp: {path: ./depfast-ae, durability: memory}}]
workload: {clients: 32, keys: {uniform: {count: 10000}}}
phases: {warmup: 5s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
sweep:
  targets.depfast-cpp.protocol: [raft, copilot]
trials: 3
