name: one-broken-trial
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --exits=2, "--starts=2,3,4", "--counter={data}/../starts"]
workload: {clients: 8, connections: 8}
phases: {warmup: 1s, baseline: 3s, fault: 4s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 4
