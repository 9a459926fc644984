name: x
cluster: {local: {servers: 5}}
targets:
  - command: {name: tiers, driver: redis, port: 1, durability: memory, start: [x], role: {command: [x]}, roles: [gateway, storage]}
faults:
  - {type: net.delay=1ms, on: {role: storge}}
  - {type: process.pause, on: gatway}
