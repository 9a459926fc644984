# yaml-language-server: $schema=../depbench.schema.json
#
# Throughput and latency without faults or CPU budgets. It requires etcd and Redis. Allow 13 minutes on two cores.

name: speed
description: The built-in stores against etcd and Redis, at four loads.

cluster: {local: {servers: 3, mode: plain, budget: none, pin: split, disk: shared}}
targets:
  - depfast-raft: {}
  - depfast-copilot: {}
  - etcd: {}
  - redis: {}
workload: {value: 16B, keys: {uniform: {count: 10000}}}
phases: {warmup: 1s, baseline: 1s}
sweep:
  targets.etcd.endpoints: [leader, all]
cases:
  - {labels: {load: 1 client}, set: {workload.clients: 1, workload.connections: 1}}
  - {labels: {load: 64 clients}, set: {workload.clients: 64, workload.connections: 64}}
  # With this many connections, etcd takes longer to connect and to reach a steady rate.
  - {labels: {load: 512 clients}, set: {workload.clients: 512, workload.connections: 512, phases: {warmup: 2s, baseline: 2s}}}
  - {labels: {load: 512 pipelined}, set: {workload.clients: 512, workload.connections: 16}}
trials: 6
skip_impossible: true
