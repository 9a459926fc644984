name: windows-rising-load
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {mode: {open: {rate: 200/s}}, rate_changes: [{at: 4s, to: 2x}]}
phases: {warmup: 1s, baseline: 3s, paired: {on: 500ms, off: 500ms, hold: 8s}}
faults: [{name: slow, type: {net.delay: {delay: 20ms}}, on: {role: follower}}]
