name: etcd-paused-leader
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{etcd: {durability: memory}}]
workload: {clients: 16, think: 20ms}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
faults: [{name: slow, type: process.pause, on: {role: leader}}]
trials: 3
