# yaml-language-server: $schema=depbench.schema.json
#
# This experiment examines why a slow follower costs the reference Copilot more in the figure atc22-fig9 than in the paper.
# The first case is the same as in the figure. Each other case removes one possible cause: the competing program, the pilots'
# lack of CPU, or the second pilot. The run takes about three minutes. Name your own build with:
#     --set targets.reference-copilot.path=FOLDER

name: reference-copilot-causes
description: A slow follower of the reference Copilot, with one thing changed at a time.

# The cap keeps CPU contention severe on a large machine, where the server would otherwise keep more than it needs.
cluster: {local: {servers: 3, budget: {at_most: 1cpu}}}
targets: [{reference-copilot: {path: ./copilot/bin, durability: memory, fast_takeover: never}}]
workload: {clients: 40, connections: 40}
phases: {warmup: 1s, baseline: 3s, paired: {on: 500ms, off: 500ms, hold: 8s}}
faults: [{name: slow, type: {cpu.contention: {weight: 15x}}, on: {role: follower}}]
cases:
  - labels: {change: none}
  - labels: {change: no competing program}
    set: {faults.slow.type: {cpu.quota: {share: 6.25%, of: usage}}}
  - labels: {change: more CPU}
    set: {cluster: {local: {servers: 3, budget: {each: 0.6cpu}, budget_period: 2ms, pin: none}}}
  - labels: {change: one leader}
    set: {targets.reference-copilot.protocol: multi-paxos}
