# yaml-language-server: $schema=depbench.schema.json
#
# In this example an external program generates the load: redis-benchmark writes as fast as Redis replies, while the server's
# disk is slow for a while. You can use YCSB or your own client in the same way (see docs/reference/load-programs.md).

name: redis-benchmark
description: Redis under redis-benchmark while its disk is slow.

cluster: {local: {servers: 1, clients: 1}}
targets: [{redis: {durability: fsync}}]
workload:
  clients: 32
  value: 100B
  command:
    # depbench stops the program after the last phase, long before it has sent this many requests.
    # Without `-r` it would write a single key.
    run: [redis-benchmark, -h, "{address}", -c, "{clients}", -d, "{value}", -r, "{keys}", -n, "2000000000", -t, set]
    prints: redis-benchmark
phases: {warmup: 5s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - name: slow-disk
    type: {disk.latency: {delay: 5ms}}
    on: {node: s1}
trials: 3
