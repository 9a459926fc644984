# yaml-language-server: $schema=../depbench.schema.json
# The reference Copilot is your own build: --set targets.reference-copilot.path=FOLDER

name: atc22-fig9
description: The reference Copilot under load, with a slow follower and with a slow pilot.

cluster: {local: {servers: 3}} # --scale paper: {local: {servers: 3, disk: {own: 4GiB}}}
targets: [{reference-copilot: {path: ./copilot/bin, durability: memory}}]
skip_impossible: true
workload: {clients: 40, connections: 40}
phases: {warmup: 1s, baseline: 3s, fault: 4s} # --scale paper: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3]}
# Its replicas wait for 36 s before each trial. A verdict on the shape needs --trials 2.
trials: 1 # --scale paper: 3
cases:
  - labels: {slow: none}
    set:
      faults: []
      phases: {warmup: 1s, baseline: 2s} # --scale paper: {warmup: 10s, baseline: 120s}
      sweep.workload.clients: [4, 16, 64] # --scale paper: [1, 4, 8, 16, 24, 32, 40, 48, 64]
  - labels: {slow: follower, fault: slow CPU}
    set: {faults.slow.type: {cpu.quota: {share: 5%}}}
  - labels: {slow: follower, fault: CPU contention}
    set: {faults.slow.type: {cpu.contention: {weight: 15x}}}
  - labels: {slow: follower, fault: slow network}
    set: {faults.slow.type: {net.delay: {delay: 40ms}}}
  - labels: {slow: follower, fault: memory limit}
    set: {faults.slow.type: {memory.limit: {bytes: 50MB}}}
  - labels: {slow: leader, fault: slow CPU}
    set: {faults.slow.type: {cpu.quota: {share: 50%}}, faults.slow.on: {role: leader}}
  - labels: {slow: leader, fault: CPU contention}
    set: {faults.slow.type: {cpu.contention: {weight: 1x}}, faults.slow.on: {role: leader}}
  - labels: {slow: leader, fault: slow network}
    set: {faults.slow.type: {net.delay: {delay: 40ms}}, faults.slow.on: {role: leader}}
  - labels: {slow: leader, fault: memory limit}
    set: {faults.slow.type: {memory.limit: {bytes: 250MB}}, faults.slow.on: {role: leader}}

figures:
  - name: atc22-fig9
    title: "ATC'22, figure 9: the reference Copilot with three replicas, one of them slow"
    panels:
      - {title: Latency and throughput, draw: curves, where: {slow: none, target: reference-copilot}, series: [target, replicas], y: p50}
      - {title: Throughput with a slow replica, draw: bars, where: {slow: [follower, leader], target: reference-copilot, replicas: 3}, by: [slow], series: [fault]}
      - {title: Latency with a slow follower, draw: cdf, where: {slow: follower, target: reference-copilot, replicas: 3}, series: [fault]}
      - {title: Latency with a slow leader, draw: cdf, where: {slow: leader, target: reference-copilot, replicas: 3}, series: [fault]}
    published:
      source: "Luo et al., DepFast: Orchestrating Code of Quorum Systems, USENIX ATC 2022, figure 9"
      data: atc22
      differences:
        - There each server had a virtual machine on Azure and one core, and the clients had 16 CPUs. Runs took 120 s, three times.
        - There a fault is compared with other runs, here with the phase before it.
        - Replicas of the reference Copilot poll without pause, and are made for whole cores.
