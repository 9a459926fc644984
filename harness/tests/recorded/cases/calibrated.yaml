name: calibrated
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=100]
      note: We checked by hand that the members were one group.
workload: {clients: 2, connections: 2}
phases: {warmup: 1s, baseline: 3s, fault: 3s}
faults: [{name: slow, type: {net.delay: {delay: 20ms}}, on: {node: s1}}]
trials: 5
