# yaml-language-server: $schema=../depbench.schema.json
#
# Throughput with values up to the stores' limit, without faults or CPU budgets. It requires etcd. Allow 8 minutes on two cores.

name: large-values
description: The built-in stores against etcd, with values from 1 KiB to 1 MB.

cluster: {local: {servers: 3, mode: plain, budget: none, disk: shared}}
targets:
  - depfast-raft: {}
  - depfast-copilot: {}
  - etcd: {endpoints: leader}
workload: {timeout: 60s, keys: {uniform: {count: 200}}}
phases: {warmup: 1s, baseline: 3s}
# A request that has waited for half of a phase at its end counts as a timeout. So the long queues get one long phase.
cases:
  - {labels: {value: 1KiB, load: 1 client}, set: {workload.value: 1KiB, workload.clients: 1, workload.connections: 1}}
  - {labels: {value: 1KiB, load: 64 clients}, set: {workload.value: 1KiB, workload.clients: 64, workload.connections: 64}}
  - {labels: {value: 1KiB, load: 512 clients}, set: {workload.value: 1KiB, workload.clients: 512, workload.connections: 512}}
  - {labels: {value: 16KiB, load: 1 client}, set: {workload.value: 16KiB, workload.clients: 1, workload.connections: 1}}
  - {labels: {value: 16KiB, load: 64 clients}, set: {workload.value: 16KiB, workload.clients: 64, workload.connections: 64}}
  - {labels: {value: 16KiB, load: 512 clients}, set: {workload.value: 16KiB, workload.clients: 512, workload.connections: 512}}
  - {labels: {value: 256KiB, load: 1 client}, set: {workload.value: 256KiB, workload.clients: 1, workload.connections: 1}}
  - {labels: {value: 256KiB, load: 64 clients}, set: {workload.value: 256KiB, workload.clients: 64, workload.connections: 64}}
  - {labels: {value: 256KiB, load: 512 clients}, set: {workload.value: 256KiB, workload.clients: 512, workload.connections: 512, phases: {warmup: 0s, baseline: 15s}}}
  - {labels: {value: 1MB, load: 1 client}, set: {workload.value: 1MB, workload.clients: 1, workload.connections: 1}}
  - {labels: {value: 1MB, load: 64 clients}, set: {workload.value: 1MB, workload.clients: 64, workload.connections: 64, phases: {warmup: 0s, baseline: 10s}}}
  - {labels: {value: 1MB, load: 512 clients}, set: {workload.value: 1MB, workload.clients: 512, workload.connections: 512, phases: {warmup: 0s, baseline: 50s}}}
trials: 1
