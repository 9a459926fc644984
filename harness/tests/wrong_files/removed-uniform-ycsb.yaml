name: x
cluster: {local: {servers: 3}}
targets: [{etcd: {}}]
workload: {ycsb: a, keys: {uniform: {count: 1000}}}
sweep: {workload.clients: [1, 2]}
