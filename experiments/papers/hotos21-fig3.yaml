# yaml-language-server: $schema=../depbench.schema.json

name: hotos21-fig3
description: DepFast-Raft with a minority of slow followers, against its baseline.

cluster: {local: {servers: 5, budget: {at_most: 1cpu}, budget_period: 5ms}}
# paper: cluster: {local: {servers: 5, budget: {at_most: 1cpu}, budget_period: 5ms, disk: {own: 4GiB}}}
targets: [{depfast-raft: {}}]
skip_impossible: true
workload: {clients: 256, connections: 32, keys: {uniform: {count: 100000}}}
# paper: workload: {clients: 256, connections: 256, keys: {uniform: {count: 500000}}, preload: 500000, find: {leader_cpu: 75%}}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
# paper: phases: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%, of: usage, period: 1s}}, on: {role: follower, count: minority}}]
# paper: faults: [{name: slow, type: {cpu.quota: {share: 5%, of: core, period: 1s}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3, 5]}
trials: 2
# paper: trials: 3
measure: {until: claims, longest: 4m, total: 25m}
# paper: measure: {until: claims, longest: 6h, total: 48h}
cases:
  - labels: {fault: slow CPU}
    set:
      faults.slow.type: {cpu.quota: {share: 5%, of: usage, period: 1s}}
      # paper: faults.slow.type: {cpu.quota: {share: 5%, of: core, period: 1s}}
  - labels: {fault: CPU contention}
    set:
      faults.slow.type: {cpu.contention: {weight: 16x}}
  - labels: {fault: slow disk}
    set:
      faults.slow.type: {disk.throughput: {rate: 128KB/s}}
  - labels: {fault: disk contention}
    set:
      faults.slow.type: {disk.contention: {}}
  - labels: {fault: slow network}
    set:
      faults.slow.type: {net.delay: {delay: 400ms}}
  - labels: {fault: memory limit}
    set:
      faults.slow.type: {memory.limit: {share: 50%}}
      # paper: faults.slow.type: {memory.limit: {bytes: 50MB}}

figures:
  - name: hotos21-fig3
    title: "HotOS'21, figure 3: DepFast-Raft with fail-slow followers"
    panels:
      - title: Throughput
        draw: bars
        y: throughput
        relative: true
        by: [replicas]
        series: [fault]
        claim: {says: No fault changes throughput by more than 5 %., at_least: 0.95x, at_most: 1.05x}
      - title: Mean latency
        draw: bars
        y: mean
        relative: true
        by: [replicas]
        series: [fault]
        claim: {says: No fault changes latency by more than 5 %., at_least: 0.95x, at_most: 1.05x}
      - title: P99 latency
        draw: bars
        y: p99
        relative: true
        by: [replicas]
        series: [fault]
        claim: {says: No fault changes latency by more than 5 %., at_least: 0.95x, at_most: 1.05x}
    published:
      source: "Yoo et al., Fail-slow fault tolerance needs programming support, HotOS 2021, figure 3 and section 3.4"
      differences:
        - On one machine all nodes share a physical disk, so a disk with contention is limited to 10 MB/s and 120 operations/s, to spare the others.
        - Only the ranges in its text are known, not the heights of its bars.
        - There YCSB kept the leader at about 75 % CPU. Here the paper scale searches for that rate, and the quick one runs a closed loop.
        - The paper gives no limits for disk and memory; these are those of ATC'22.
        - The DepFast systems there are in C++; these are depbench's own, in Rust.
        - At the quick scale a CPU quota is a share of what the server uses, because a server that waits for its disk may never reach the paper's quota. # quick only
        - At the quick scale a memory limit is half of what the server uses, because servers may not reach the paper's limits in a few seconds. # quick only
        - At the quick scale there are fewer keys, and they are not loaded beforehand. # quick only
    claims:
      - says: With a minority of slow followers, throughput falls by at most 5 %.
        section: §3.4
        where: {target: depfast-raft}
        of: throughput
        at_least: 0.95x
        accept: 0.85x # quick only
      - says: With a minority of slow followers, the mean latency rises by at most 5 %.
        section: §3.4
        where: {target: depfast-raft}
        of: mean
        at_most: 1.05x
        accept: 1.2x # quick only
      - says: With a minority of slow followers, p99 rises by at most 5 %.
        section: §3.4
        where: {target: depfast-raft}
        of: p99
        at_most: 1.05x
        accept: 1.5x # quick only
