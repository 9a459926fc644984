# yaml-language-server: $schema=../depbench.schema.json

name: atc22-fig8
description: etcd under load, and with a minority of slow followers.

cluster: {local: {servers: 5}} # --scale paper: {local: {servers: 5, disk: {own: 4GiB}}}
targets: [{etcd: {endpoints: leader, pre_vote: true}}]
skip_impossible: true
workload: {clients: 200}
phases: {warmup: 1s, baseline: 3s, fault: 4s} # --scale paper: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3, 5]}
trials: 2 # --scale paper: 3
cases:
  - labels: {slow: none}
    set:
      faults: []
      phases: {warmup: 1s, baseline: 2s} # --scale paper: {warmup: 10s, baseline: 120s}
      sweep.workload.clients: [8, 64, 200] # --scale paper: [1, 4, 16, 32, 64, 128, 256, 340, 512, 1024]
  - labels: {slow: follower, fault: slow CPU}
    set: {faults.slow.type: {cpu.quota: {share: 5%}}}
  - labels: {slow: follower, fault: CPU contention}
    set: {faults.slow.type: {cpu.contention: {weight: 15x}}}
  - labels: {slow: follower, fault: slow disk}
    set: {faults.slow.type: {disk.throughput: {rate: 128KB/s}}}
  - labels: {slow: follower, fault: disk contention}
    set: {faults.slow.type: {disk.contention: {}}}
  - labels: {slow: follower, fault: slow network}
    set: {faults.slow.type: {net.delay: {delay: 40ms}}}
  - labels: {slow: follower, fault: memory limit}
    set: {faults.slow.type: {memory.limit: {bytes: 25MB}}} # --scale paper: {faults.slow.type: {memory.limit: {bytes: 50MB}}}

figures:
  - name: atc22-fig8
    title: "ATC'22, figure 8: etcd with fail-slow followers"
    panels:
      - {title: Latency and throughput, draw: curves, where: {slow: none, target: etcd}, series: [target, replicas], y: p50}
      - {title: Throughput with slow followers, draw: bars, where: {slow: follower, target: etcd}, by: [replicas], series: [fault]}
      - {title: Latency with 3 replicas, draw: cdf, where: {slow: follower, target: etcd, replicas: 3}, series: [fault]}
      - {title: Latency with 5 replicas, draw: cdf, where: {slow: follower, target: etcd, replicas: 5}, series: [fault]}
    published:
      source: "Luo et al., DepFast: Orchestrating Code of Quorum Systems, USENIX ATC 2022, figure 8"
      data: atc22
      differences:
        - There each server had a virtual machine on Azure and one core, and the clients had 16 CPUs. Runs took 120 s, three times.
        - There a fault is compared with other runs, here with the phase before it.
        - Here all clients connect to the leader, and members hold a pre-vote.
        - At the quick scale the memory limits are lower than the paper's, which servers may not reach in a few seconds.
        - On one machine all nodes share a physical disk, so a disk with contention is limited to 10 MB/s and 120 operations/s, to spare the others.
