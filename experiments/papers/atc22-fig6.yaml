# yaml-language-server: $schema=../depbench.schema.json
# The reference Copilot is your own build: --set targets.reference-copilot.path=FOLDER

name: atc22-fig6
description: Three replicas of DepFast-Copilot under load, with a slow follower and with a slow pilot.

cluster: {local: {servers: 3}} # --scale paper: {local: {servers: 3, disk: {own: 4GiB}}}
targets: [{depfast-copilot: {durability: memory}}, {reference-copilot: {path: ./copilot/bin, durability: memory}}]
skip_impossible: true
workload: {clients: 40, connections: 40}
phases: {warmup: 1s, baseline: 3s, fault: 4s} # --scale paper: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3]}
trials: 2 # --scale paper: 3
cases:
  - labels: {slow: none}
    set:
      faults: []
      phases: {warmup: 1s, baseline: 2s} # --scale paper: {warmup: 10s, baseline: 120s}
      sweep.workload.clients: [4, 16, 64] # --scale paper: [1, 4, 8, 16, 24, 32, 40, 48, 64]
  - labels: {slow: follower, fault: slow CPU}
    targets: [depfast-copilot]
    set: {faults.slow.type: {cpu.quota: {share: 5%}}}
  - labels: {slow: follower, fault: CPU contention}
    targets: [depfast-copilot]
    set: {faults.slow.type: {cpu.contention: {weight: 15x}}}
  - labels: {slow: follower, fault: slow network}
    targets: [depfast-copilot]
    set: {faults.slow.type: {net.delay: {delay: 40ms}}}
  - labels: {slow: follower, fault: memory limit}
    targets: [depfast-copilot]
    set: {faults.slow.type: {memory.limit: {bytes: 12MB}}} # --scale paper: {faults.slow.type: {memory.limit: {bytes: 50MB}}}
  - labels: {slow: leader, fault: slow CPU}
    targets: [depfast-copilot]
    set: {faults.slow.type: {cpu.quota: {share: 50%}}, faults.slow.on: {role: leader}}
  - labels: {slow: leader, fault: CPU contention}
    targets: [depfast-copilot]
    set: {faults.slow.type: {cpu.contention: {weight: 1x}}, faults.slow.on: {role: leader}}
  - labels: {slow: leader, fault: slow network}
    targets: [depfast-copilot]
    set: {faults.slow.type: {net.delay: {delay: 40ms}}, faults.slow.on: {role: leader}}
  - labels: {slow: leader, fault: memory limit}
    targets: [depfast-copilot]
    set: {faults.slow.type: {memory.limit: {bytes: 12MB}}, faults.slow.on: {role: leader}} # --scale paper: {faults.slow.type: {memory.limit: {bytes: 250MB}}, faults.slow.on: {role: leader}}

figures:
  - name: atc22-fig6
    title: "ATC'22, figure 6: DepFast-Copilot with three replicas, one of them slow"
    panels:
      - {title: Latency and throughput, draw: curves, where: {slow: none, target: [depfast-copilot, reference-copilot], replicas: 3}, series: [target, replicas], y: p50, log: [x, y]}
      - {title: Throughput with a slow replica, draw: bars, where: {slow: [follower, leader], target: depfast-copilot, replicas: 3}, by: [slow], series: [fault]}
      - {title: Latency with a slow follower, draw: cdf, where: {slow: follower, target: depfast-copilot, replicas: 3}, series: [fault]}
      - {title: Latency with a slow leader, draw: cdf, where: {slow: leader, target: depfast-copilot, replicas: 3}, series: [fault]}
    published:
      source: "Luo et al., DepFast: Orchestrating Code of Quorum Systems, USENIX ATC 2022, figure 6"
      data: atc22
      differences:
        - There each server had a virtual machine on Azure and one core, and the clients had 16 CPUs. Runs took 120 s, three times.
        - There a fault is compared with other runs, here with the phase before it.
        - The DepFast systems there are in C++; these are depbench's own, in Rust.
        - Replicas of the reference Copilot poll without pause, and are made for whole cores.
        - At the quick scale the memory limits are lower than the paper's, which servers may not reach in a few seconds.
