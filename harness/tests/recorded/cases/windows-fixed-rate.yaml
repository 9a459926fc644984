name: windows-fixed-rate
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{etcd: {durability: memory}}]
workload: {mode: {open: {rate: 200/s}}}
phases: {warmup: 3s, baseline: 3s, paired: {on: 500ms, off: 500ms}}
faults: [{name: slow, type: {net.delay: {delay: 100ms}}, on: {role: follower}}]
measure: {until: {precision: 5%}, longest: 1m}
