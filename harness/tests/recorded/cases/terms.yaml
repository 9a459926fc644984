name: terms
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: planted
      driver: redis
      port: 7000
      durability: memory
      lists: {all: {each: "{address}"}}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", "{all}", "--log={data}"]
workload: {clients: 2, think: 20ms}
phases: {warmup: 0s, baseline: 2s, fault: 5s}
faults: [{name: far, type: {net.delay: {delay: 100ms}}, on: {node: s3}}]
expect: [{never: needless-election}]
cases:
  - {labels: {term: none}}
  - {labels: {term: steady}, set: {targets.planted.term: {command: [echo, "7"]}}}
  - {labels: {term: rising}, set: {targets.planted.term: {command: [date, "+%s"]}}}
