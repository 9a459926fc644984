# yaml-language-server: $schema=depbench.schema.json
#
# This experiment examines why MongoDB does better in the figure hotos21-fig1 than in the HotOS paper. The paper names a
# cause that applies to any group of three: while one follower is slow, every short stall of the other follower reaches the
# clients. Cloud machines stall independently, but the nodes of a local cluster do not, so this experiment injects such
# stalls.
#
# The figure's 32 clients saturate a primary that has only part of a core, and the resulting queue hides a stall. The sweep
# therefore includes a light load too. The run takes about six minutes.

name: mongodb-causes
description: MongoDB with a slow follower, with short stalls of the other follower, and with both.

cluster: {local: {servers: 3, budget: {at_most: 1cpu}, disk: {own: 2GiB}}}
targets: [{mongodb: {}}]
workload: {clients: 32, connections: 32, keys: {uniform: {count: 500000}}}
phases: {warmup: 2s, baseline: 3s, fault: 8s}
trials: 3
faults:
  - &slow {name: slow, type: {net.delay: {delay: 400ms}}, on: {node: s2}}
  - &stalls {name: stalls, type: {process.pause: {for: 150ms, period: 500ms}}, on: {node: s3, allow_majority: true}}
sweep: {workload.clients: [2, 32]}
cases:
  - {labels: {followers: one is slow}, set: {faults: [*slow]}}
  - {labels: {followers: one stalls}, set: {faults: [*stalls]}}
  - {labels: {followers: one is slow and one stalls}}
