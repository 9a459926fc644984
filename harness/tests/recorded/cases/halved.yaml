# Irreplaceable: the records come from an overloaded machine, and show a wrong answer that an idle one would hide.
name: halved
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --adds=40]
workload: {clients: 8, connections: 8}
phases: {warmup: 1s, baseline: 2s, fault: 4s, recovery: 3s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 3
expect:
  - {of: throughput, at_least: 0.8x}
  - {of: p50, at_most: 1.25x}
  - {of: errors, at_most: 1%}
  - {of: throughput, at_least: 0.8x, during: recovery}
