name: load-search-in-vain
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
workload: {clients: 1, find: {p99: 10ms}}
phases: {warmup: 0s, baseline: 1s}
