name: slow-minority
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
      endpoints: all
      env: {FLAW: slow-member}
      lists: {members: {each: "{address}"}}
      start: [python3, "{folder}/../../group.py", "{address}", "{members}"]
      leader: {http: "http://{address}:{port}/role", is: leader}
      term: {http: "http://{address}:{port}/term"}
workload: {rate: 90/s}
phases: {warmup: 1s, baseline: 3s, fault: 2s, recovery: 8s}
faults: [{type: process.pause, on: follower}]
expect: [never stays-slow, recovery <= 3s]
trials: 2
