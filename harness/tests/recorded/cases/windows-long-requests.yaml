name: windows-long-requests
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{etcd: {durability: memory, endpoints: leader}}]
workload: {clients: 16, think: 20ms}
phases: {warmup: 1s, baseline: 3s, paired: {on: 500ms, off: 500ms, hold: 8s}}
faults: [{type: net.delay=300ms, on: leader}]
expect: [p50 <= 500ms, p90 <= 2s]
