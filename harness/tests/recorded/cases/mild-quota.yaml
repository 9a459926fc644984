name: mild-quota
cluster: {local: {servers: 3, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 64, connections: 16, mode: {open: {rate: 5000/s}}}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
faults: [{name: slow, type: {cpu.quota: {share: 97%, of: usage}}, on: {role: follower}}]
trials: 3
expect: [{of: throughput, at_least: 0.9x}, {of: throughput, at_least: 1.5x}, {never: needless-election}]
figures:
  - name: slow-cpu
    panels: [{draw: bars, relative: true}]
    published: {source: an invented paper}
    claims:
      - {says: A slow follower costs at most 10 %., at_least: 0.9x}
      - {says: A slow follower halves the throughput., at_most: 0.5x}
