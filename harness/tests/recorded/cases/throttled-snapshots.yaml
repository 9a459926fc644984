name: throttled-snapshots
cluster: {local: {servers: 1}}
targets:
  - command:
      name: one-redis
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --bind, "{address}", --protected-mode, "no", --dir, "{data}", --save, "1 1"]
workload: {rate: 200/s, preload: 100000}
phases: {warmup: 1s, baseline: 6s, fault: 6s}
faults: [{type: cpu.quota=0.15cpu, on: {node: s1, allow_majority: true}}]
expect: [p99 <= 500ms]
trials: 3
