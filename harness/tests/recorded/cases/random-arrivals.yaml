name: random-arrivals
cluster: {local: {servers: 1}}
targets:
  - command:
      name: one-redis
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --bind, "{address}", --protected-mode, "no", --dir, "{data}", --save, ""]
workload: {mode: {open: {rate: 20/s, arrivals: poisson}}}
phases: {warmup: 1s, baseline: 3s, fault: 1s, recovery: 8s}
faults: [{type: process.pause, on: {node: s1, allow_majority: true}}]
expect: [recovery <= 3s, never stays-slow]
trials: 3
