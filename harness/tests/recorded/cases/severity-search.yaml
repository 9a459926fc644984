name: severity-search
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40]
workload: {clients: 8, connections: 8}
phases: {warmup: 0s, baseline: 2s, fault: 3s}
faults: [{name: far, type: {net.delay: {delay: 100ms}}, find: {from: {net.delay: {delay: 2ms}}}, on: {node: s1}}]
