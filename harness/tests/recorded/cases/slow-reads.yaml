name: slow-reads
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --adds=80, --only=GET]
workload: {clients: 8, connections: 8, write: 90%}
phases: {warmup: 1s, baseline: 2s, fault: 4s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 3
expect:
  - {of: p50, at_most: 1.5x, op: all}
  - {of: p50, at_most: 1.5x}
