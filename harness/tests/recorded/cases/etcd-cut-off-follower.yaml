name: etcd-cut-off-follower
cluster: {local: {servers: 3}}
targets: [etcd]
workload: {clients: 1500, write: 20%, mode: {open: {rate: 300/s}}}
phases: {warmup: 1s, baseline: 4s, fault: 10s, recovery: 8s}
faults: [{name: slow, type: net.partition, on: {role: follower}}]
trials: 3
expect: [throughput >= 280/s]
