# yaml-language-server: $schema=../depbench.schema.json
#
# The throughput of each driver. The load generator is part of the depbench that runs the file, so run it with both builds, and
# pass the two runs to `depbench compare`. Allow 4 minutes for each build on two cores.

name: drivers
description: Each driver against the smallest group of its system.

cluster: {local: {servers: 1, budget: none, pin: split, disk: shared}}
targets:
  - redis: {durability: memory}
  - depfast-copilot: {durability: memory}
  - etcd: {durability: memory}
  - zookeeper: {durability: memory}
  - mongodb: {durability: memory}
  - galera: {}
  - nats: {}
workload: {clients: 16, keys: {uniform: {count: 1000}}}
phases: {warmup: 1s, baseline: 2s}
cases:
  - {labels: {clients: "16"}, targets: [redis, mongodb, galera, nats]}
  - {labels: {clients: "64"}, targets: [etcd, zookeeper], set: {workload.clients: 64}}
  - {labels: {clients: "64", servers: "3"}, targets: [depfast-copilot], set: {workload.clients: 64, cluster.local.servers: 3}}
  - {labels: {clients: "512"}, targets: [redis], set: {workload.clients: 512}}
trials: 4
skip_impossible: true
