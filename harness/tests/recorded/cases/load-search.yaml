name: load-search
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --workers=4]
workload: {connections: 16, find: {max_throughput: {up_to: 16}}}
phases: {warmup: 1s, baseline: 2s}
