# yaml-language-server: $schema=depbench.schema.json
#
# This experiment starts three replicas of DepFast-Raft and limits one follower to 5 % of its usual CPU time. The fault is switched on
# and off in half-second windows until its effect on throughput is known to within 5 %. That takes one to three minutes,
# depending on how steady the machine is.

name: quickstart
description: A three-replica DepFast-Raft cluster while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
workload: {clients: 64, connections: 16}
phases: {warmup: 2s, baseline: 3s, paired: {on: 500ms, off: 500ms}, recovery: 3s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
measure: {until: {precision: 5%}, longest: 3m}
