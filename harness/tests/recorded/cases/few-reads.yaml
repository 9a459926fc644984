name: few-reads
cluster: {local: {servers: 1}}
targets:
  - command:
      name: one-redis
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --bind, "{address}", --protected-mode, "no", --dir, "{data}", --save, ""]
workload: {rate: 1000/s, write: 99.8%}
phases: {warmup: 1s, baseline: 3s, fault: 2s, recovery: 5s}
faults: [{type: process.kill, on: {node: s1, allow_majority: true}}]
expect: [linearizable]
trials: 1
