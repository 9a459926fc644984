# Irreplaceable: the records come from a changed DepFast-Raft, whose leader keeps its window to an unreachable follower open, and so
# collects that follower's backlog for every batch. That takes many small batches, so the load is light and the fault is long.
name: figure-dead-backlog
cluster: {local: {servers: 3, budget_period: 100ms, machine: {link_latency: 1ms}}}
targets: [{depfast-raft: {}}]
workload: {clients: 8}
phases: {warmup: 1s, baseline: 2s, fault: 20s}
faults: [{name: dead, type: {process.kill: {}}, on: {role: follower}}]
trials: 2
figures:
  - name: followers
    panels: [{draw: bars, relative: true}]
    published: {source: an invented paper}
    claims: [{says: Throughput stays within 25 %., at_least: 0.75x, at_most: 1.25x}]
