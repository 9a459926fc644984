name: two-systems
cluster: {local: {servers: 3}}
targets: [etcd, {depfast-raft: {durability: memory}}]
workload: {clients: 8, think: 10ms}
phases: {warmup: 1s, baseline: 2s, fault: 3s}
faults: [{name: slow, type: [net.delay=40ms, "cpu.quota=10%,of=usage"], on: {role: follower}}]
trials: 3
