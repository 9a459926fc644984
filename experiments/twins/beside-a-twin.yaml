# yaml-language-server: $schema=../depbench.schema.json
# The reference has no fault, and its baseline lasts as long as the candidate's baseline and fault together. It needs root.

name: beside-a-twin
description: The faults of alone.yaml, each beside a second cluster without it.

cluster: {local: {servers: 3, budget: {at_most: 1cpu}, budget_period: 5ms, disk: {own: 128MiB}}}
targets: [{depfast-copilot: {durability: memory}}]
workload: {clients: 40, connections: 40}
phases: {warmup: 1s, baseline: 2s, fault: 5s}
faults: [{name: slow, type: {net.delay: {delay: 40ms}}, on: {role: follower}}]
compare:
  reference: {faults: [], phases: {warmup: 1s, baseline: 7s}}
trials: 5
cases:
  - {labels: {fault: follower-network}, set: {}}
  - {labels: {fault: follower-contention}, set: {faults.slow.type: {cpu.contention: {weight: 15x}}}}
  - {labels: {fault: pilot-network}, set: {faults.slow.on: {role: leader}}}
