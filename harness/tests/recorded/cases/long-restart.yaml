name: long-restart
cluster: {local: {servers: 1}}
targets:
  - command:
      name: one-redis
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --bind, "{address}", --protected-mode, "no", --dir, "{data}", --save, "1 1", --key-load-delay, "20000"]
workload: {rate: 200/s, keys: {uniform: {count: 100}}}
phases: {warmup: 1s, baseline: 3s, fault: 1s, recovery: 6s}
faults: [{type: process.kill, on: {node: s1, allow_majority: true}}]
expect: [outage <= 2s]
trials: 2
