# yaml-language-server: $schema=depbench.schema.json
#
# This example runs on real machines over SSH. It measures figure 5b-d of the DepFast paper (USENIX ATC 2022): five replicas,
# with each fault of the paper's table 2 on a minority of the followers. Prepare the machines as docs/guides/papers.md describes,
# and name your own inventory in `cluster`. With three servers in the inventory, you get the three-replica half of the
# figure.

name: figure-5
description: DepFast-Raft on five machines while a minority of its followers is slow, in each way of the paper's table 2.

cluster: {inventory: {file: ../ansible/inventory.example.yml, cores: [0]}} # one core for each server, as in the paper
targets: [{depfast-raft: {}}]
workload: {clients: 64, connections: 16}
phases: {warmup: 10s, baseline: 20s, fault: 20s, recovery: 10s}
faults:
  - name: slow
    type: {cpu.quota: {share: 5%, of: usage}} # replaced by each value of the sweep
    on: {role: follower, count: minority}
sweep:
  faults.slow.type:
    - cpu.quota: {share: 5%, of: usage}
    - cpu.contention: {weight: 15x}
    - disk.throughput: {rate: 128KB/s}
    - disk.contention: {}
    - net.delay: {delay: 40ms}
    - memory.limit: {bytes: 50MB}
trials: 5
