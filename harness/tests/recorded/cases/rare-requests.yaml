name: rare-requests
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {election_timeout: 2500ms}}]
workload: {rate: 4/s}
phases: {warmup: 6s, baseline: 4s, fault: 7s}
faults: [{type: {process.pause: {for: 1800ms, period: 4s}}, on: leader}]
expect: [outage <= 1s]
trials: 2
