# Irreplaceable: this was recorded when CPU contention still ran a busy program within a node's budget, which slowed the other
# nodes. Both faults leave the follower a sixteenth of its budget, but only the first ran that program.
name: leaking-contention
cluster: {local: {servers: 3, budget: {at_most: 1cpu}, budget_period: 5ms}}
targets: [{depfast-raft: {}}]
workload: {clients: 64}
phases: {warmup: 1s, baseline: 3s, fault: 4s}
faults: [{name: slow, type: {cpu.contention: {weight: 15x}}, on: {role: follower}}]
trials: 4
cases:
  - {labels: {fault: contention}}
  - {labels: {fault: quota}, set: {faults.slow.type: {cpu.quota: {share: 6.25%}}}}
