name: stuck-at-the-end
cluster: {local: {servers: 3}}
targets: [{etcd: {}}]
workload: {rate: 100/s, clients: 1024, timeout: 10s}
phases: {warmup: 1s, baseline: 3s, fault: 10s}
faults:
  - {name: mild, type: {net.delay: {delay: 2ms}}, on: {role: leader}}
  - {name: stop, type: {process.pause: {}}, on: {role: leader}, at: 7s}
expect: [errors <= 1%]
trials: 3
