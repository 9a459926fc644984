# Irreplaceable: the records have the columns of version 0.5.0, which lack the gaps within an interval.
name: brief-outage
cluster: {local: {servers: 3}}
targets: [{etcd: {election_timeout: 500ms}}]
workload: {rate: 300/s, clients: 1024}
phases: {warmup: 1s, baseline: 3s, fault: 4s}
faults: [{type: process.pause, on: leader}]
trials: 2
expect: [outage <= 300ms]
