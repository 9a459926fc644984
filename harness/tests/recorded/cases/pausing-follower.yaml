name: pausing-follower
cluster: {local: {servers: 3, disk: shared}}
targets:
  - command:
      name: store
      driver: redis
      port: 7000
      durability: memory
      lists: {others: {each: "{address}", between: ",", of: others}}
      env: {FLAW: no-spare-member}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../clusters/explain/flawed.py", "{address}", "{index}", "{others}", "{data}"]
workload: {clients: 4, connections: 4, think: 10ms}
phases: {warmup: 1s, baseline: 3s, fault: 7s}
faults: [{name: slow, type: {process.pause: {}}, on: {node: s2}}]
trials: 3
