name: rare-writes
cluster: {local: {servers: 1}}
targets:
  - command:
      name: one-redis
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --bind, "{address}", --protected-mode, "no", --dir, "{data}", --save, ""]
workload: {clients: 8, write: 5%}
phases: {warmup: 1s, baseline: 3s, fault: 8s}
faults: [{type: {net.delay: {delay: 200ms}}, on: {node: s1, allow_majority: true}}]
expect: [outage <= 1s]
trials: 3
