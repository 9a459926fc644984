name: lost-writes
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: own
      driver: http
      http:
        write: {method: PUT, path: "/{key}", body: "{value}"}
        read: {method: GET, path: "/{key}"}
      port: 8080
      durability: memory
      env: {FLAW: keeps-one-key}
      start: [python3, "{folder}/../../clusters/evidence/store.py", "{address}", "{data}"]
workload: {clients: 2, write: 50%, value: 100B, think: 20ms, sample_keys: 4}
phases: {warmup: 0s, baseline: 3s}
