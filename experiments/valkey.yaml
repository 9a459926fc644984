# yaml-language-server: $schema=depbench.schema.json
#
# This example compares a single Valkey server with a single Redis server. Both sync their log before each reply. To start
# the servers once without measuring them, run:
#     depbench check experiments/valkey.yaml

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
    type: {cpu.quota: {share: 20%, of: usage}}
    on: {role: leader}
trials: 3
