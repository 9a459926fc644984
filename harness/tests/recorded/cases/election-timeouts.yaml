name: election-timeouts
cluster: {local: {servers: 3}}
targets: [etcd]
faults: [{type: process.kill, on: leader}]
sweep: {targets.etcd.election_timeout: [500ms, 2s]}
measure: {until: {precision: 10%}, longest: 1m}
