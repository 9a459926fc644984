name: x
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}]
workload: {write: 5 percent}
