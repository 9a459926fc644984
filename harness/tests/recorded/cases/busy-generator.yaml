name: busy-generator
cluster: {local: {servers: 1, budget: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 1024, connections: 1024}
phases: {warmup: 1s, baseline: 3s, fault: 3s}
faults: [{name: slow, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 3
figures:
  - name: pauses
    panels: [{draw: bars, relative: true}]
    published: {source: an invented paper}
    claims: [{says: Short pauses cost less than half of the throughput., at_least: 0.5x}]
