name: pasted
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}]
