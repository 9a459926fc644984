name: flaw-unbounded-buffer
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
      start: [python3, "{folder}/../../store.py", "{address}", "{all}", "--log={data}", --flaw=unbounded-buffer]
workload: {clients: 4, connections: 4}
phases: {warmup: 1s, baseline: 3s, fault: 7s}
faults: [{name: slow, type: {cpu.quota: {share: 4%}}, on: {node: s2}}]
expect: [{never: memory-growth}]
