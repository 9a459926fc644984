name: claim-on-failing-candidate
cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: timed
      driver: redis
      port: 7000
      durability: memory
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [python3, "{folder}/../../store.py", "{address}", --takes=100]
workload: {clients: 4, connections: 4}
phases: {warmup: 1s, baseline: 3s}
trials: 5
compare:
  candidate: {targets.timed.start: [python3, "{folder}/../../store.py", "{address}", --takes=100, --rejects=6]}
  metrics: [mean]
  tolerance: 20%
figures:
  - name: same
    panels: [{draw: bars, by: [side], y: mean}]
    published: {source: an example}
    claims:
      - {says: The candidate is at most 20 % slower., where: {side: candidate}, against: {side: reference}, of: mean, at_most: 1.2x}
