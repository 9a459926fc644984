# yaml-language-server: $schema=depbench.schema.json
#
# Load by somebody else's program: redis-benchmark writes as fast as Redis answers, while its disk is slow for a while.
# YCSB or a client of your own takes its place in the same way: docs/load-programs.md.

name: redis-benchmark
description: Redis under redis-benchmark while its disk is slow.

cluster: {local: {servers: 1, clients: 1}}
targets: [{redis: {durability: fsync}}]
workload:
  clients: 32
  value: 100B
  command:
    # It is stopped when the phases are over, long before it has sent so many requests.
    # Without `-r` it would write a single key.
    run: [redis-benchmark, -h, "{address}", -c, "{clients}", -d, "{value}", -r, "{keys}", -n, "2000000000", -t, set]
    prints: redis-benchmark
phases: {warmup: 5s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - name: slow-disk
    type: {disk.latency: {delay: 5ms}}
    on: {node: s1}
trials: 3
