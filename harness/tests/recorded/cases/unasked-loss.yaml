name: unasked-loss
cluster: {local: {servers: 1}}
targets:
  - command:
      name: one-redis
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --bind, "{address}", --protected-mode, "no", --dir, "{data}", --save, ""]
workload: {rate: 200/s}
phases: {warmup: 1s, baseline: 3s, fault: 1s, recovery: 3s}
faults: [{type: process.kill, on: {node: s1, allow_majority: true}}]
expect: [outage <= 5s]
trials: 2
