# yaml-language-server: $schema=../depbench.schema.json

name: hotos21-fig3
description: DepFast-Raft with a minority of slow followers, against its baseline. The faults are measured with links of 8 ms.
# whole cores: description: DepFast-Raft with a minority of slow followers, against its baseline.

cluster:
  local:
    servers: 5
    budget: {at_most: 1cpu}
    disk: {own: 512MiB}
    # paper: disk: {own: 4GiB}
    budget_period: 100ms # stretched only
    machine: {link_latency: 8ms} # stretched only
targets: [{depfast-raft: {}}]
skip_impossible: true
workload: {clients: 256, connections: 32, keys: {uniform: {count: 100000}}}
# paper: workload: {clients: 256, connections: 32, keys: {uniform: {count: 500000}}, preload: 500000}
# paper, whole cores: workload: {clients: 256, connections: 256, keys: {uniform: {count: 500000}}, preload: 500000, find: {leader_cpu: 75%}}
phases: {warmup: 1s, baseline: 2s, fault: 5s}
# paper: phases: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%, of: usage, period: 1s}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3, 5]}
trials: 2
# paper: trials: 3
measure: {until: claims, longest: 2m, total: 15m}
# paper: measure: {until: claims, longest: 6h, total: 48h}
cases:
  - labels: {fault: slow CPU}
    set:
      faults.slow.type: {cpu.quota: {share: 5%, of: usage, period: 1s}}
  - labels: {fault: CPU contention}
    set:
      faults.slow.type: {cpu.quota: {share: 5.9%, of: usage}}
      # whole cores: faults.slow.type: {cpu.contention: {weight: 16x}}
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

figures:
  - name: hotos21-fig3
    title: "HotOS'21, figure 3: DepFast-Raft with fail-slow followers"
    panels:
      - title: Throughput (links of 8 ms)
      # whole cores: - title: Throughput
        draw: bars
        y: throughput
        relative: true
        by: [replicas]
        series: [fault]
      - title: Mean latency
        draw: bars
        y: mean
        relative: true
        by: [replicas]
        series: [fault]
      - title: P99 latency
        draw: bars
        y: p99
        relative: true
        by: [replicas]
        series: [fault]
    published:
      source: "Yoo et al., Fail-slow fault tolerance needs programming support, HotOS 2021, figure 3 and section 3.4"
      differences:
        - On one machine all nodes share a physical disk, so a disk with contention is limited to 10 MB/s and 120 operations/s, to spare the others.
        - Only the ranges in its text are known, not the heights of its bars.
        - There YCSB kept the leader at about 75 % CPU. Here the paper scale searches for that rate if the servers have whole cores. Otherwise the load is a closed loop.
        - The paper gives no limits for disk and memory; these are those of ATC'22.
        - The DepFast systems there are in C++; these are depbench's own, in Rust.
        - A competing program takes nothing from a server that needs only a small part of its budget. CPU contention is therefore a quota, which leaves the server the share of its usage that the program would leave a saturated one. # stretched only
        - CPU quotas and memory limits are shares of what the server uses, because the paper's own values take nothing from these servers.
        - The servers lack a whole core, so the cells with faults have links of 8 ms each way, so that their requests mostly wait. The leader is not saturated as it was there, so a flaw that only costs it CPU time shows in the CPU time for each request. # stretched only
        - At the quick scale there are fewer keys, and they are not loaded beforehand. # quick only
    claims:
      - says: With a minority of slow followers, throughput stays within 5 %.
        section: §3.4
        where: {target: depfast-raft}
        of: throughput
        at_least: 0.95x
        at_most: 1.05x
      - says: With a minority of slow followers, the mean latency stays within 5 %.
        section: §3.4
        where: {target: depfast-raft}
        of: mean
        at_least: 0.95x
        at_most: 1.05x
      - says: With a minority of slow followers, p99 stays within 5 %.
        section: §3.4
        where: {target: depfast-raft}
        of: p99
        at_least: 0.95x
        at_most: 1.05x
