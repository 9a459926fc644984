name: x
cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
phases: {fault: 10s, paired: {windows: 2, on: 5550ms, off: 5s}}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}, for: 5s}]
