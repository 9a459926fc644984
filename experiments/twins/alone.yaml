# yaml-language-server: $schema=../depbench.schema.json
# The truth against which beside-a-twin.yaml is checked. It needs root.

name: alone
description: Three faults of figure 6 on one cluster.

cluster: {local: {servers: 3, budget: {at_most: 1cpu}, budget_period: 5ms, disk: {own: 128MiB}}}
targets: [{depfast-copilot: {durability: memory}}]
workload: {clients: 40, connections: 40}
phases: {warmup: 1s, baseline: 2s, fault: 5s}
trials: 5
faults: [{name: slow, type: {net.delay: {delay: 40ms}}, on: {role: follower}}]
cases:
  - {labels: {fault: follower-network}, set: {}}
  - {labels: {fault: follower-contention}, set: {faults.slow.type: {cpu.contention: {weight: 15x}}}}
  - {labels: {fault: pilot-network}, set: {faults.slow.on: {role: leader}}}
