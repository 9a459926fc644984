name: raft-far-follower
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 4, think: 20ms}
phases: {warmup: 1s, baseline: 2s, fault: 3s}
faults: [{name: far, type: {net.delay: {delay: 100ms}}, on: {role: follower}}]
expect: [{of: throughput, at_least: 0.8x}]
measure: {until: decided, longest: 2m}
