# Irreplaceable: the run was interrupted in its last trial.
name: two-slow-followers
cluster: {local: {servers: 3}}
targets: [etcd]
workload: {clients: 8}
faults: [{type: net.delay=40ms, on: {role: follower, count: 2, allow_majority: true}}]
sweep: {cluster.local.servers: [3, 5]}
