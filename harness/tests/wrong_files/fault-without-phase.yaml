name: x
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}]
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}, during: recovery}]
phases: {fault: 5s}
