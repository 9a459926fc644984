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
      start: [python3, "{folder}/../../store.py", "{address}", --http, --keeps=one-key]
workload: {clients: 2, write: 50%, value: 100B, think: 20ms, sample_keys: 4}
phases: {warmup: 0s, baseline: 3s}
