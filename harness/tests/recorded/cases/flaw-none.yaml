name: flaw-none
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
      start: [python3, "{folder}/../../store.py", "{address}", "{all}", "--log={data}", --flaw=none]
workload: {clients: 4, connections: 4}
phases: {warmup: 1s, baseline: 3s, fault: 7s, recovery: 5s}
faults: [{name: slow, type: {cpu.quota: {share: 4%}}, on: {node: s2}}]
expect: [{never: memory-growth}, {never: stays-behind}]
