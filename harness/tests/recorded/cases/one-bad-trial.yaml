name: one-bad-trial
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --fails, --for-good, --starts=2, "--counter={data}/../starts"]
workload: {clients: 8, connections: 8}
phases: {warmup: 1s, baseline: 2s, fault: 8s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 3
expect:
  - {never: stays-down}
  - {of: throughput, at_least: 2x}
