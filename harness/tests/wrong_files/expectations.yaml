name: expectations
cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
phases: {warmup: 1s, baseline: 5s, fault: 5s}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}]
expect:
  - {of: throughput, at_least: 0.95x}
  - {of: throughput}
  - {of: p99, at_least: 2x, at_most: 1x, during: recovery}
  - {of: p50, at_most: 2x, during: baseline}
  - {of: p99, at_most: 2x, target: depfast-raf}
  - {at_most: 2x}
  - {never: memory-growth, at_most: 2x}
  - {never: stays-slow}
