name: explain-raft
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets: [{depfast-raft: {election_timeout: 3s}}]
