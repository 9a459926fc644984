name: explain-standby
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: planted
      driver: redis
      port: 7000
      durability: fsync
      lists: {others: {each: "{address}", between: ",", of: others}}
      env: {WAIT: last, ROUNDS: "2", SYNC: leader}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../clusters/explain/store.py", "{address}", "{index}", "{others}", "{data}"]
