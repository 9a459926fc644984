name: never-recovers
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=10, --fails, --every=3, --for-good]
workload: {clients: 32, connections: 32, mode: {open: {rate: 200/s, arrivals: constant}}}
phases: {warmup: 1s, baseline: 3s, fault: 3s, recovery: 8s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
measure: {until: decided, longest: 20s}
expect: [{of: recovery, at_most: 3s}]
