name: waits-for-all
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: planted
      driver: redis
      port: 7000
      durability: memory
      lists: {others: {each: "{address}", between: ",", of: others}}
      env: {WAIT: all, ROUNDS: "1", SYNC: none}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../clusters/explain/store.py", "{address}", "{index}", "{others}", "{data}"]
workload: {clients: 2, think: 5ms}
phases: {warmup: 1s, baseline: 3s, fault: 4s}
faults: [{name: far, type: {net.delay: {delay: 400ms}}, on: {node: s3}}]
