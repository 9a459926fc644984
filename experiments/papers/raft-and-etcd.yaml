# yaml-language-server: $schema=../depbench.schema.json

name: raft-and-etcd
description: DepFast-Raft beside etcd, with the same load and the same slow follower.

cluster: {local: {servers: 3, budget: {at_most: 1cpu}, budget_period: 5ms}}
# paper: cluster: {local: {servers: 3, budget: {at_most: 1cpu}, budget_period: 5ms, disk: {own: 4GiB}}}
targets: [{depfast-raft: {}}, {etcd: {endpoints: leader, pre_vote: true}}]
skip_impossible: true
workload: {clients: 64}
# paper: workload: {clients: 200}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
# paper: phases: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%, of: usage, period: 1s}}, on: {role: follower, count: minority}}]
# paper: faults: [{name: slow, type: {cpu.quota: {share: 5%, of: core, period: 1s}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3]}
trials: 2
# paper: trials: 3
measure: {until: claims, longest: 4m, total: 25m}
# paper: measure: {until: claims, longest: 6h, total: 48h}
cases:
  - labels: {slow: follower, fault: slow CPU}
    set:
      faults.slow.type: {cpu.quota: {share: 5%, of: usage, period: 1s}}
      # paper: faults.slow.type: {cpu.quota: {share: 5%, of: core, period: 1s}}
  - labels: {slow: follower, fault: CPU contention}
    set:
      faults.slow.type: {cpu.contention: {weight: 15x}}
  - labels: {slow: follower, fault: slow disk}
    set:
      faults.slow.type: {disk.throughput: {rate: 128KB/s}}
  - labels: {slow: follower, fault: disk contention}
    set:
      faults.slow.type: {disk.contention: {}}
  - labels: {slow: follower, fault: slow network}
    set:
      faults.slow.type: {net.delay: {delay: 40ms}}
  - labels: {slow: follower, fault: memory limit}
    set:
      faults.slow.type: {memory.limit: {share: 50%}}
      # paper: faults.slow.type: {memory.limit: {bytes: 50MB}}

figures:
  - name: raft-and-etcd
    title: "ATC'22, figures 5 and 8: DepFast-Raft and etcd under the same faults"
    panels:
      - {title: Throughput, draw: bars, y: throughput, relative: true, where: {slow: follower, target: [depfast-raft, etcd], replicas: 3}, by: [target], series: [fault]}
      - {title: Median latency, draw: bars, y: p50, relative: true, where: {slow: follower, target: [depfast-raft, etcd], replicas: 3}, by: [target], series: [fault]}
      - {title: P99 latency, draw: bars, y: p99, relative: true, where: {slow: follower, target: [depfast-raft, etcd], replicas: 3}, by: [target], series: [fault]}
    published:
      source: "Luo et al., DepFast: Orchestrating Code of Quorum Systems, USENIX ATC 2022, figures 5 and 8"
      data: atc22
      differences:
        - There each server had a virtual machine on Azure and one core, and each system had a figure of its own.
        - The DepFast systems there are in C++; these are depbench's own, in Rust.
        - There DepFast-Raft had 340 clients; here both systems have 64.
        # paper: - There DepFast-Raft had 340 clients; here both systems have 200.
        - The paper calls etcd's results comparable to those of DepFast-Raft, so etcd is held to the same bounds.
        - At the quick scale a CPU quota is a share of what the server uses, because a server that waits for its disk may never reach the paper's quota. # quick only
        - At the quick scale a memory limit is half of what the server uses, because servers may not reach the paper's limits in a few seconds. # quick only
    claims:
      - says: With a slow follower in either system, throughput falls by at most 6 %.
        section: §6.2
        where: {slow: follower}
        of: throughput
        at_least: 0.94x
        accept: 0.85x # quick only
      - says: With a slow follower in either system, the median latency rises by at most 15 %.
        section: §6.2
        where: {slow: follower}
        of: p50
        at_most: 1.15x
        accept: 1.25x # quick only
      - says: With a slow follower in either system, p99 rises by at most 15 %.
        section: §6.2
        where: {slow: follower}
        of: p99
        at_most: 1.15x
        accept: 1.5x # quick only
