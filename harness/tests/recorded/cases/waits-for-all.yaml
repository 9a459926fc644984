name: waits-for-all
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
      start: [python3, "{folder}/../../store.py", "{address}", "{all}", "--log={data}", --waits-for=all]
workload: {clients: 2, think: 5ms}
phases: {warmup: 1s, baseline: 3s, fault: 4s}
faults: [{name: far, type: {net.delay: {delay: 400ms}}, on: {node: s3}}]
