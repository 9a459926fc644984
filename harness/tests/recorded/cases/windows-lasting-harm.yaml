name: windows-lasting-harm
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=20, --adds=180, --for-good]
workload: {clients: 32, connections: 32, mode: {open: {rate: 50/s}}}
phases: {warmup: 1s, baseline: 2s, paired: {on: 700ms, off: 700ms, washout: 200ms, hold: 8s}}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
measure: {until: decided, longest: 2m}
expect:
  - {of: p50, at_most: 2x}
  - {of: errors, at_most: 5%}
