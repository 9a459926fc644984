# yaml-language-server: $schema=../depbench.schema.json

name: atc22-fig5
description: DepFast-Raft and etcd under load, and DepFast-Raft with a minority of slow followers.

cluster: {local: {servers: 5, budget: {at_most: 1cpu}, budget_period: 5ms}}
# paper: cluster: {local: {servers: 5, budget: {at_most: 1cpu}, budget_period: 5ms, disk: {own: 4GiB}}}
targets: [{depfast-raft: {}}, {etcd: {endpoints: leader, pre_vote: true}}]
skip_impossible: true
workload: {clients: 340}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
# paper: phases: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%, of: usage, period: 1s}}, on: {role: follower, count: minority}}]
# paper: faults: [{name: slow, type: {cpu.quota: {share: 5%, of: core, period: 1s}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3, 5]}
trials: 2
# paper: trials: 3
measure: {until: claims, longest: 4m, total: 17m}
# paper: measure: {until: claims, longest: 6h, total: 48h}
cases:
  - labels: {slow: none}
    set:
      faults: []
      phases: {warmup: 1s, baseline: 2s}
      # paper: phases: {warmup: 10s, baseline: 120s}
      # There are never more connections than clients, so each client has its own.
      workload.connections: 340
      # paper: workload.connections: 1024
      sweep.workload.clients: [1, 4, 16, 64]
      # paper: sweep.workload.clients: [1, 4, 16, 32, 64, 128]
  - labels: {slow: none}
    set:
      faults: []
      # On a part of a core, etcd takes up to two seconds to accept this many connections.
      phases: {warmup: 3s, baseline: 2s}
      # paper: phases: {warmup: 10s, baseline: 120s}
      workload.connections: 340
      # paper: workload.connections: 1024
      sweep.workload.clients: [340]
      # paper: sweep.workload.clients: [256, 340, 512, 1024]
  - labels: {load: pipelined on 16 connections}
    set:
      faults: []
      phases: {warmup: 1s, baseline: 2s}
      # paper: phases: {warmup: 10s, baseline: 120s}
      workload: {clients: 340, connections: 16}
      # paper: workload: {clients: 1024, connections: 16}
  - labels: {slow: follower, fault: slow CPU}
    targets: [depfast-raft]
    set:
      faults.slow.type: {cpu.quota: {share: 5%, of: usage, period: 1s}}
      # paper: faults.slow.type: {cpu.quota: {share: 5%, of: core, period: 1s}}
  - labels: {slow: follower, fault: CPU contention}
    targets: [depfast-raft]
    set:
      faults.slow.type: {cpu.contention: {weight: 15x}}
  - labels: {slow: follower, fault: slow disk}
    targets: [depfast-raft]
    set:
      faults.slow.type: {disk.throughput: {rate: 128KB/s}}
  - labels: {slow: follower, fault: disk contention}
    targets: [depfast-raft]
    set:
      faults.slow.type: {disk.contention: {}}
  - labels: {slow: follower, fault: slow network}
    targets: [depfast-raft]
    set:
      faults.slow.type: {net.delay: {delay: 40ms}}
  - labels: {slow: follower, fault: memory limit}
    targets: [depfast-raft]
    set:
      faults.slow.type: {memory.limit: {share: 50%}}
      # paper: faults.slow.type: {memory.limit: {bytes: 50MB}}

figures:
  - name: atc22-fig5
    title: "ATC'22, figure 5: DepFast-Raft with fail-slow followers"
    panels:
      - {title: Latency and throughput, draw: curves, where: {slow: none, target: [depfast-raft, etcd]}, series: [target, replicas], y: p50, log: [x, y]}
      - {title: Throughput with slow followers, draw: bars, relative: true, where: {slow: follower, target: depfast-raft}, by: [replicas], series: [fault]}
      - {title: Latency with 3 replicas, draw: cdf, where: {slow: follower, target: depfast-raft, replicas: 3}, series: [fault]}
      - {title: Latency with 5 replicas, draw: cdf, where: {slow: follower, target: depfast-raft, replicas: 5}, series: [fault]}
    published:
      source: "Luo et al., DepFast: Orchestrating Code of Quorum Systems, USENIX ATC 2022, figure 5"
      data: atc22
      differences:
        - There each server had a virtual machine on Azure and one core, and the clients had 16 CPUs. Runs took 120 s, three times.
        - There a fault is compared with other runs. Here each trial also has a baseline of its own, and ratios allow for the speed of the CPUs.
        - The DepFast systems there are in C++; these are depbench's own, in Rust.
        - At the quick scale a CPU quota is a share of what the server uses, because a server that waits for its disk may never reach the paper's quota. # quick only
        - At the quick scale a memory limit is half of what the server uses, because servers may not reach the paper's limits in a few seconds. # quick only
        - On one machine all nodes share a physical disk, so a disk with contention is limited to 10 MB/s and 120 operations/s, to spare the others.
        - In panel (a) and in the claims about etcd, each client has its own connection, because pipelining helps DepFast-Raft much more than etcd. Under the faults, the clients share 16 connections.
    claims:
      - says: With three replicas, DepFast-Raft's peak throughput is 2.5 times that of etcd.
        section: §6.2
        where: {slow: none, target: depfast-raft, replicas: 3}
        against: {target: etcd}
        peak_over: workload.clients
        of: throughput
        at_least: 2.5x
        beside: {load: pipelined on 16 connections, target: depfast-raft, replicas: 3}
      - says: With five replicas, DepFast-Raft's peak throughput is 2.25 times that of etcd.
        section: §6.2
        where: {slow: none, target: depfast-raft, replicas: 5}
        against: {target: etcd}
        peak_over: workload.clients
        of: throughput
        at_least: 2.25x
        beside: {load: pipelined on 16 connections, target: depfast-raft, replicas: 5}
      - says: With one slow follower of three, throughput falls by at most 6 %.
        section: §6.2
        where: {slow: follower, target: depfast-raft, replicas: 3}
        of: throughput
        at_least: 0.94x
        accept: 0.85x # quick only
      - says: With two slow followers of five, throughput falls by at most 10 %.
        section: §6.2
        where: {slow: follower, target: depfast-raft, replicas: 5}
        of: throughput
        at_least: 0.90x
        accept: 0.85x # quick only
      - says: With slow followers, the median latency rises by at most 15 %.
        section: §6.2
        where: {slow: follower, target: depfast-raft}
        of: p50
        at_most: 1.15x
        accept: 1.25x # quick only
      - says: With slow followers, p99 rises by at most 15 %.
        section: §6.2
        where: {slow: follower, target: depfast-raft}
        of: p99
        at_most: 1.15x
        accept: 1.5x # quick only
