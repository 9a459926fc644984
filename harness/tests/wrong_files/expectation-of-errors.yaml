name: wrong
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}]
trials: 3
workload: {write: 50%}
phases: {fault: 5s}
faults: [{name: slow, type: {process.pause: {}}, on: {role: follower}}]
expect:
  - {of: errors, at_most: 2x}
  - {of: p99, at_most: 10%}
  - {of: p99-median, at_most: 2x, op: read}
  - {of: p99, at_most: 2x, op: scan}
