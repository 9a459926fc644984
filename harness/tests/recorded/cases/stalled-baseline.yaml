name: stalled-baseline
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --cold=6]
workload: {clients: 4, connections: 4, think: 40ms}
phases: {warmup: 0s, baseline: 7s, fault: 5s}
faults: [{name: slow, type: {net.delay: {delay: 80ms}}, on: {node: s1}}]
trials: 3
expect: [{of: throughput, at_least: 0.9x}]
