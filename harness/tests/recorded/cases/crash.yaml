name: crash
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --crashes, --after=1]
workload: {clients: 8, connections: 8}
phases: {warmup: 1s, baseline: 2s, fault: 4s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 2
expect:
  - {of: throughput, at_least: 0.5x}
