name: few-requests
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=100]
workload: {clients: 2, connections: 2}
phases: {warmup: 1s, baseline: 2s, fault: 4s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 3
expect:
  - {of: p50, at_most: 2x}
  - {of: p99, at_most: 2x}
