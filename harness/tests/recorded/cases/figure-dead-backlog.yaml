# Irreplaceable: the records come from a changed DepFast-Raft, whose leader keeps its window to an unreachable follower open, and so
# collects that follower's backlog for every batch. The test bed is that of figure 5.
name: figure-dead-backlog
cluster: {local: {servers: 3, budget_period: 100ms, machine: {link_latency: 8ms}}}
targets: [{depfast-raft: {}}]
workload: {clients: 340, connections: 16}
phases: {warmup: 1s, baseline: 2s, fault: 5s}
faults: [{name: dead, type: {process.kill: {}}, on: {role: follower}}]
trials: 3
figures:
  - name: followers
    panels: [{draw: bars, relative: true}]
    published: {source: an invented paper}
    claims: [{says: Throughput stays within 10 %., at_least: 0.9x, at_most: 1.1x}]
