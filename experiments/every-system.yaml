# yaml-language-server: $schema=depbench.schema.json
#
# This experiment measures thirteen systems under the same load and the same faults. All of them sync writes to disk,
# although Galera does so only on the member that receives the write. docs/reference/targets/databases.md says where to get the systems. If you
# lack one, remove it wherever it is named below. One trial of every cell takes about 23 minutes in total on two cores.

name: every-system
description: Every system with a slow follower, a distant follower and a slow leader.

cluster: {local: {servers: 3, clients: 1, disk: {own: 1GiB}}}
targets:
  - depfast-raft: {}
  - depfast-copilot: {}
  - depfast-cpp: {path: ./depfast-ae}
  - reference-copilot: {path: ./copilot/bin}
  - etcd: {endpoints: leader, pre_vote: true}
  - zookeeper: {endpoints: leader}
  - nats: {}
  - galera: {}
  - mongodb: {}
  - redis: {}
  - valkey: {}
# Not every protocol lets clients share a connection.
workload: {clients: 64, connections: 64, value: 16B, keys: {uniform: {count: 10000}}}
phases: {warmup: 10s, baseline: 6s, fault: 8s}
faults:
  - name: slow
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
sweep:
  targets.reference-copilot.protocol: [copilot, multi-paxos, epaxos]
  faults.slow.on.role: [follower, leader]
  faults.slow.type: [{cpu.quota: {share: 5%, of: usage}}, {net.delay: {delay: 40ms}}]
cases:
  - labels: {}
    targets: [depfast-raft, depfast-copilot, depfast-cpp, reference-copilot, etcd, nats, galera, mongodb, redis, valkey]
  # Java's JIT compiler shares the server's third of a core, so it needs a long warmup.
  - {labels: {}, targets: [zookeeper], set: {phases.warmup: 60s}}
exclude:
  - {faults.slow.on.role: leader, faults.slow.type: {net.delay: {delay: 40ms}}}
  - {target: redis, faults.slow.on.role: follower}
  - {target: valkey, faults.slow.on.role: follower}
