name: in-turn-better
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
phases: {warmup: 0s, baseline: 2s}
compare:
  candidate: {targets.timed.start: [python3, "{folder}/../../store.py", "{address}", --takes=20]}
  twins: false
trials: 3
