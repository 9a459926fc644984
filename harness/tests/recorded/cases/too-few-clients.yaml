name: too-few-clients
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{etcd: {durability: memory}}]
workload: {clients: 8, connections: 8, mode: {open: {rate: 60/s}}}
phases: {warmup: 1s, baseline: 3s, fault: 8s}
faults: [{name: slow, type: {net.delay: {delay: 400ms}}, on: {role: follower}}]
trials: 3
