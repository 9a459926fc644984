name: claims
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=40, --adds=10]
workload: {clients: 8, connections: 8}
phases: {warmup: 1s, baseline: 2s, fault: 4s}
faults: [{name: illness, type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
trials: 3
figures:
  - name: illness
    panels: [{draw: bars, relative: true}]
    published: {source: an invented paper}
    claims:
      - {says: The store keeps 60 % of its throughput., at_least: 0.6x}
      - {says: The store keeps 80 % of its throughput., at_least: 0.8x}
      - {says: The store keeps 95 % of its throughput., at_least: 0.95x}
      - {says: The store crashes., shows: crash}
      - {says: The fault takes effect., shows: proof}
