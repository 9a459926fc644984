name: audit-backlog
cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: store
      start: [python3, "{folder}/../../../../experiments/tutorial/store.py", "{address}", "{index}", "{others}"]
      lists: {others: {each: "{address}", of: others}}
      env: {ACKS: "1"}
      port: 8080
      driver: http
      http:
        write: {method: PUT, path: "/{key}", body: "{value}"}
        read: {method: GET, path: "/{key}"}
      endpoints: leader
      leader: {http: "http://{address}:{port}/leader", is: "{address}"}
      group: {http: "http://{address}:{port}/leader"}
      durability: memory
