# The budget sets the pace of the leader, which is also the node that gets the fault.
name: figure-paused-leader
cluster: {local: {servers: 3, budget: {each: 0.1cpu}, disk: shared}}
targets: [{depfast-raft: {durability: memory, reads: lease}}]
workload: {clients: 256, write: 0%}
phases: {warmup: 1s, baseline: 2s, fault: 2s}
faults: [{name: slow, type: {net.delay: {delay: 100us}}, on: {role: leader}}]
trials: 3
figures:
  - name: leader
    panels: [{draw: bars, relative: true}]
    published: {source: an invented paper}
    claims: [{says: A tenth of the throughput remains., at_least: 0.1x}]
