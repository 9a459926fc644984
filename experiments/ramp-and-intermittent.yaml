# yaml-language-server: $schema=depbench.schema.json
#
# This example injects two faults at once, each with its own schedule. One node gets less CPU step by step, while another one
# is paused and resumed repeatedly. The timeline in the report shades each period in which a fault is active.

name: ramp-and-intermittent
description: DepFast-Raft of five while one follower slows down step by step and another one stutters.

cluster: {local: {servers: 5, clients: 1}}
targets: [{depfast-raft: {}}]
workload: {clients: 64, connections: 16}
phases: {warmup: 5s, baseline: 10s, fault: 40s, recovery: 10s}
faults:
  - name: fading
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {node: s4}
    schedule: {ramp: {from: {cpu.quota: {share: 80%, of: usage}}, steps: 6, over: 30s}}
  - name: stutter
    type: {process.pause: {}}
    on: {node: s5}
    at: 5s
    for: 30s
    schedule: {intermittent: {on: 2s, off: 4s, jitter: 30%}}
