# yaml-language-server: $schema=depbench.schema.json
#
# This example measures a key-value bucket of NATS JetStream (https://nats.io) with a replica on every server. Writes are
# synced to disk before they are acknowledged. It requires `nats-server` and `python3`, and was tested with NATS 2.15.

name: nats
description: NATS JetStream while one follower has little of its CPU.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - nats: {} # `depbench init --target nats` writes out how it is started

workload: {clients: 32}
phases: {warmup: 5s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
trials: 3
