# yaml-language-server: $schema=depbench.schema.json
#
# One Valkey beside one Redis, both with a log that is synced before each reply.
# `depbench check experiments/valkey.yaml` starts it once and says what it saw.

name: valkey
description: Valkey beside Redis while the server has little of its CPU.

cluster: {local: {servers: 1, clients: 1}}

targets:
  - valkey: {} # `depbench init --target valkey` writes out how it is started
  - redis: {}

workload: {clients: 32, connections: 8}
phases: {warmup: 5s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - name: slow
    type: {cpu.quota: {share: 20%}}
    on: {role: leader}
trials: 3
