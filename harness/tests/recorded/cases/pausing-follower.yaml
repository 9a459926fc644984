name: pausing-follower
cluster: {local: {servers: 3, disk: shared}}
targets:
  - command:
      name: store
      driver: redis
      port: 7000
      durability: memory
      lists: {all: {each: "{address}"}}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", "{all}", "--log={data}", --flaw=no-spare-member]
workload: {clients: 4, connections: 4, think: 10ms}
phases: {warmup: 1s, baseline: 3s, fault: 7s}
faults: [{name: slow, type: {process.pause: {}}, on: {node: s2}}]
trials: 3
