# Irreplaceable: the only control trial was noisy. Dividing by it would move the ratio of the median latency from 21 to 29.
name: distant-redis
cluster: {local: {servers: 3}}
targets: [redis]
workload: {clients: 8}
faults: [{type: net.delay=10ms, on: leader}]
