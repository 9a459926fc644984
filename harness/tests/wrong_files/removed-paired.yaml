name: x
cluster: {local: {servers: 3}}
targets: [{etcd: {}}]
phases: {paired: {windows: 8}}
