name: deposed-leader
cluster: {local: {servers: 3}}
targets:
  - command:
      name: group
      driver: http
      http:
        write: {method: PUT, path: "/{key}", body: "{value}"}
        read: {method: GET, path: "/{key}"}
      port: 8080
      durability: memory
      endpoints: leader
      env: {FLAW: deposed}
      lists: {members: {each: "{address}"}}
      start: [python3, "{folder}/../../group.py", "{address}", "{members}"]
      leader: {http: "http://{address}:{port}/role", is: leader}
      term: {http: "http://{address}:{port}/term"}
workload: {rate: 100/s}
phases: {warmup: 1s, baseline: 3s, fault: 5s, recovery: 6s}
faults: [{type: process.pause, on: follower}]
expect: [never needless-election]
trials: 1
