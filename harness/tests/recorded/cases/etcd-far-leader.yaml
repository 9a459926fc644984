name: etcd-far-leader
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{etcd: {endpoints: leader}}]
workload: {clients: 4, think: 20ms}
phases: {warmup: 1s, baseline: 3s, fault: 6s}
faults: [{name: far, type: {net.delay: {delay: 100ms}}, on: {role: leader}}]
trials: 2
expect: [{of: throughput, at_least: 0.5x}]
