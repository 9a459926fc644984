name: outage-afterwards
cluster: {local: {servers: 3}}
targets: [{etcd: {endpoints: leader}}]
workload: {rate: 100/s}
phases: {warmup: 1s, baseline: 3s, fault: 6s, recovery: 6s}
faults: [{type: net.partition, on: follower}]
trials: 2
expect: [outage <= 500ms]
