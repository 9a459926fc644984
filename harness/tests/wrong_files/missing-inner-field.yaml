name: x
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}]
phases: {fault: 10s}
faults: [{name: slow, type: {net.delay: {}}, on: {role: follower}}]
