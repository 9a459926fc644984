name: x
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}, {etcd: {}}]
cases:
  - {labels: {size: small}, targets: [ectd], set: {workload.client: 8}}
  - {labels: {size: small}, set: {trials: 3}}
  - {labels: {target: large}, set: {workload.value: 16}}
