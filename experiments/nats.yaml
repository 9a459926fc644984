# yaml-language-server: $schema=depbench.schema.json
#
# NATS JetStream (https://nats.io, tried with 2.15): a key-value bucket with a replica on every server, synced to disk
# before each acknowledgement. Needs `nats-server` and `python3`.

name: nats
description: NATS JetStream while one follower has little of its CPU.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - nats: {} # `depbench init --target nats` writes out how it is started

workload: {clients: 32}
phases: {warmup: 5s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%}}
    on: {role: follower}
trials: 3
