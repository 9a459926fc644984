name: expectation-of-windows
cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
phases: {warmup: 1s, baseline: 5s, paired: {windows: 10, on: 5s, off: 5s}}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}]
expect:
  - {of: p99, at_most: 1.1x}
  - {of: p99-median, at_most: 1.1x}
