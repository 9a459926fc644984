name: x
cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
phases: {paired: {on: 500ms, off: 1s, washout: 500ms, hold: 0s}}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}]
measure: {until: {precision: 5%}, longest: 10s}
