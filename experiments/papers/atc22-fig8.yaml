# yaml-language-server: $schema=../depbench.schema.json

name: atc22-fig8
description: etcd under load, and with a minority of slow followers.

cluster: {local: {servers: 5, budget: {at_most: 1cpu}, budget_period: 5ms}}
# paper: cluster: {local: {servers: 5, budget: {at_most: 1cpu}, budget_period: 5ms, disk: {own: 4GiB}}}
targets: [{etcd: {endpoints: leader, pre_vote: true}}]
skip_impossible: true
workload: {clients: 40}
# paper: workload: {clients: 200}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
# paper: phases: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%, of: usage, period: 1s}}, on: {role: follower, count: minority}}]
# paper: faults: [{name: slow, type: {cpu.quota: {share: 5%, of: core, period: 1s}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3, 5]}
trials: 2
# paper: trials: 3
measure: {until: claims, longest: 4m, total: 28m}
# paper: measure: {until: claims, longest: 6h, total: 48h}
cases:
  - labels: {slow: none}
    set:
      faults: []
      phases: {warmup: 1s, baseline: 2s}
      # paper: phases: {warmup: 10s, baseline: 120s}
      # Each client has its own connection.
      workload.connections: 200
      # paper: workload.connections: 1024
      sweep.workload.clients: [1, 4, 16, 64]
      # paper: sweep.workload.clients: [1, 4, 16, 32, 64, 128]
  - labels: {slow: none}
    set:
      faults: []
      # On a part of a core, etcd takes up to two seconds to accept this many connections.
      phases: {warmup: 3s, baseline: 2s}
      # paper: phases: {warmup: 10s, baseline: 120s}
      workload.connections: 200
      # paper: workload.connections: 1024
      sweep.workload.clients: [200]
      # paper: sweep.workload.clients: [256, 340, 512, 1024]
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
  - name: atc22-fig8
    title: "ATC'22, figure 8: etcd with fail-slow followers"
    panels:
      - {title: Latency and throughput, draw: curves, where: {slow: none, target: etcd}, series: [replicas], y: p50, log: [x, y]}
      - {title: Throughput with slow followers, draw: bars, relative: true, where: {slow: follower, target: etcd}, by: [replicas], series: [fault]}
      - {title: Latency with 3 replicas, draw: cdf, where: {slow: follower, target: etcd, replicas: 3}, series: [fault]}
      - {title: Latency with 5 replicas, draw: cdf, where: {slow: follower, target: etcd, replicas: 5}, series: [fault]}
    published:
      source: "Luo et al., DepFast: Orchestrating Code of Quorum Systems, USENIX ATC 2022, figure 8"
      data: atc22
      differences:
        - There each server had a virtual machine on Azure and one core, and the clients had 16 CPUs. Runs took 120 s, three times.
        - There a fault is compared with other runs. Here each trial also has a baseline of its own, and ratios allow for the speed of the CPUs.
        - Here all clients connect to the leader, and members hold a pre-vote.
        - At the quick scale a CPU quota is a share of what the server uses, because a server that waits for its disk may never reach the paper's quota. # quick only
        - At the quick scale a memory limit is half of what the server uses, because servers may not reach the paper's limits in a few seconds. # quick only
        - On one machine all nodes share a physical disk, so a disk with contention is limited to 10 MB/s and 120 operations/s, to spare the others.
        - The paper calls etcd's results comparable to those of DepFast-Raft, so etcd is held to the same bounds.
        - At the quick scale the faults meet 40 clients instead of 200. They already saturate a leader that has a part of a core. # quick only
    claims:
      - says: With one slow follower of three, throughput falls by at most 6 %.
        section: §6.2 and §B
        where: {slow: follower, target: etcd, replicas: 3}
        of: throughput
        at_least: 0.94x
        accept: 0.85x # quick only
      - says: With two slow followers of five, throughput falls by at most 10 %.
        section: §6.2 and §B
        where: {slow: follower, target: etcd, replicas: 5}
        of: throughput
        at_least: 0.90x
        accept: 0.85x # quick only
      - says: With slow followers, the median latency rises by at most 15 %.
        section: §6.2 and §B
        where: {slow: follower, target: etcd}
        of: p50
        at_most: 1.15x
        accept: 1.25x # quick only
      - says: With slow followers, p99 rises by at most 15 %.
        section: §6.2 and §B
        where: {slow: follower, target: etcd}
        of: p99
        at_most: 1.15x
        accept: 1.5x # quick only
