name: terms
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: planted
      driver: redis
      port: 7000
      durability: memory
      lists: {others: {each: "{address}", between: ",", of: others}}
      env: {WAIT: majority, ROUNDS: "1", SYNC: none}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../clusters/explain/store.py", "{address}", "{index}", "{others}", "{data}"]
workload: {clients: 2, think: 20ms}
phases: {warmup: 0s, baseline: 2s, fault: 5s}
faults: [{name: far, type: {net.delay: {delay: 100ms}}, on: {node: s3}}]
expect: [{never: needless-election}]
cases:
  - {labels: {term: none}}
  - {labels: {term: steady}, set: {targets.planted.term: {command: [echo, "7"]}}}
  - {labels: {term: rising}, set: {targets.planted.term: {command: [date, "+%s"]}}}
