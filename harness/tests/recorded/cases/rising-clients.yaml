name: rising-clients
cluster: {local: {servers: 3}}
targets: [{etcd: {endpoints: leader}}, depfast-raft]
phases: {warmup: 1s, baseline: 2s}
sweep: {workload.clients: [1, 8, 64, 256]}
