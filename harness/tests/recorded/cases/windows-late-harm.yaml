name: windows-late-harm
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --adds=120, --after=2]
workload: {clients: 8, connections: 8}
phases: {warmup: 1s, baseline: 2s, paired: {on: 700ms, off: 700ms, washout: 200ms, hold: 8s}}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
measure: {until: decided, longest: 2m}
expect:
  - {of: throughput, at_least: 0.8x}
