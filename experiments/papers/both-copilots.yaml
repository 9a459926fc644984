# yaml-language-server: $schema=../depbench.schema.json
# The reference Copilot is your own build: --set targets.reference-copilot.path=FOLDER
# Without a whole core for each replica, name a build whose idle loops sleep: --set 'targets.reference-copilot.build={sleeping: FOLDER}'

name: both-copilots
description: DepFast-Copilot beside the reference Copilot, with the same load and the same faults.

cluster: {local: {servers: 3, budget: {at_most: 1cpu}, budget_period: 5ms}}
# paper: cluster: {local: {servers: 3, budget: {at_most: 1cpu}, budget_period: 5ms, disk: {own: 4GiB}}}
targets: [{depfast-copilot: {durability: memory}}, {reference-copilot: {path: ./copilot/bin, durability: memory, build: original}}]
skip_impossible: true
workload: {clients: 40, connections: 40}
phases: {warmup: 1s, baseline: 3s, fault: 5s}
# paper: phases: {warmup: 10s, baseline: 120s, fault: 120s}
faults: [{name: slow, type: {cpu.quota: {share: 5%, of: usage, period: 1s}}, on: {role: follower, count: minority}}]
# paper: faults: [{name: slow, type: {cpu.quota: {share: 5%, of: core, period: 1s}}, on: {role: follower, count: minority}}]
sweep: {replicas: [3]}
trials: 2
# paper: trials: 3
measure: {until: claims, longest: 8m, total: 29m}
# paper: measure: {until: claims, longest: 6h, total: 48h}
cases:
  - labels: {slow: follower, fault: slow CPU}
    targets: [depfast-copilot]
    set:
      faults.slow.type: {cpu.quota: {share: 5%, of: usage, period: 1s}}
      # paper: faults.slow.type: {cpu.quota: {share: 5%, of: core, period: 1s}}
  - labels: {slow: follower, fault: slow CPU}
    targets: [reference-copilot]
    set:
      targets.reference-copilot.fast_takeover: never # quick only
      faults.slow.type: {cpu.quota: {share: 5%, of: usage, period: 1s}}
      # paper: faults.slow.type: {cpu.quota: {share: 5%, of: core, period: 1s}}
      phases: {warmup: 5s, baseline: 3s, fault: 8s} # quick only
  - labels: {slow: follower, fault: CPU contention}
    set:
      targets.reference-copilot.fast_takeover: never # quick only
      faults.slow.type: {cpu.contention: {weight: 15x}}
  - labels: {slow: follower, fault: slow network}
    set:
      targets.reference-copilot.fast_takeover: never # quick only
      faults.slow.type: {net.delay: {delay: 40ms}}
  - labels: {slow: follower, fault: memory limit}
    set:
      targets.reference-copilot.fast_takeover: never # quick only
      faults.slow.type: {memory.limit: {share: 50%}}
      # paper: faults.slow.type: {memory.limit: {bytes: 50MB}}
  - labels: {slow: leader, fault: slow CPU}
    set:
      faults.slow.type: {cpu.quota: {share: 50%, of: usage, period: 1s}}
      # paper: faults.slow.type: {cpu.quota: {share: 50%, of: core, period: 1s}}
      faults.slow.on: {role: leader}
  - labels: {slow: leader, fault: CPU contention}
    set:
      faults.slow.type: {cpu.contention: {weight: 1x}}
      faults.slow.on: {role: leader}
  - labels: {slow: leader, fault: slow network}
    set:
      faults.slow.type: {net.delay: {delay: 40ms}}
      faults.slow.on: {role: leader}
  - labels: {slow: leader, fault: memory limit}
    targets: [depfast-copilot]
    set:
      faults.slow.type: {memory.limit: {share: 50%}}
      # paper: faults.slow.type: {memory.limit: {bytes: 250MB}}
      faults.slow.on: {role: leader}
  - labels: {slow: leader, fault: memory limit}
    targets: [reference-copilot]
    set:
      faults.slow.type: {memory.limit: {share: 50%}}
      # paper: faults.slow.type: {memory.limit: {bytes: 250MB}}
      faults.slow.on: {role: leader}

figures:
  - name: both-copilots
    title: "ATC'22, figures 6 and 9: both Copilots under the same faults"
    panels:
      - {title: Throughput with a slow follower, draw: bars, y: throughput, relative: true, where: {slow: follower, target: [depfast-copilot, reference-copilot], replicas: 3}, by: [target], series: [fault]}
      - {title: Throughput with a slow pilot, draw: bars, y: throughput, relative: true, where: {slow: leader, target: [depfast-copilot, reference-copilot], replicas: 3}, by: [target], series: [fault]}
      - {title: P99 with a slow follower, draw: bars, y: p99, relative: true, where: {slow: follower, target: [depfast-copilot, reference-copilot], replicas: 3}, by: [target], series: [fault]}
      - {title: P99 with a slow pilot, draw: bars, y: p99, relative: true, where: {slow: leader, target: [depfast-copilot, reference-copilot], replicas: 3}, by: [target], series: [fault]}
    published:
      source: "Luo et al., DepFast: Orchestrating Code of Quorum Systems, USENIX ATC 2022, figures 6 and 9"
      data: atc22
      differences:
        - There each server had a virtual machine on Azure and one core, and each system had a figure of its own.
        - The DepFast systems there are in C++; these are depbench's own, in Rust.
        - A pilot here with slow followers waits for its turn while the other pilot's proposal can be on its way, and does not wait for one whose proposals are stale.
        - While another replica lags, a busy pilot here waits up to 3 ms for a larger batch, and a slow pilot holds back proposals that come too late.
        - Replicas of the reference Copilot poll without pause, and are made for whole cores.
        - At the quick scale the reference is measured before it switches its fast takeover on, unless a pilot is slow. # quick only
        - At the quick scale a CPU quota is a share of what the server uses, because a server that waits for its disk may never reach the paper's quota. # quick only
        - At the quick scale a memory limit is half of what the server uses, because servers may not reach the paper's limits in a few seconds. # quick only
    claims:
      - says: With a slow follower, DepFast-Copilot loses at most 10 % of its throughput.
        section: §6.3
        where: {slow: follower, target: depfast-copilot}
        of: throughput
        at_least: 0.9x
        accept: 0.85x # quick only
      - says: With a slow pilot, DepFast-Copilot loses at most 25 % of its throughput.
        section: §6.3
        where: {slow: leader, target: depfast-copilot}
        of: throughput
        at_least: 0.75x
      - says: The reference Copilot crashes when a follower has a slow CPU.
        section: §B
        where: {slow: follower, fault: slow CPU, target: reference-copilot}
        shows: crash
        min_fault: 120s
      - says: Under the other faults on a follower, the reference keeps 0.86 of its throughput.
        section: figure 9
        where: {slow: follower, fault: [CPU contention, slow network, memory limit], target: reference-copilot}
        of: throughput
        at_least: 0.86x
      - says: With a pilot that lacks CPU or memory, the reference keeps 0.73 of its throughput.
        section: figure 9
        where: {slow: leader, fault: [slow CPU, CPU contention, memory limit], target: reference-copilot}
        of: throughput
        at_least: 0.73x
      - says: The reference tolerates a pilot behind a slow network, with 0.37 of its throughput.
        section: §6.3 and figure 9
        where: {slow: leader, fault: slow network, target: reference-copilot}
        of: throughput
        at_least: 0.37x
