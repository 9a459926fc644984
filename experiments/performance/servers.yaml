# yaml-language-server: $schema=../depbench.schema.json
#
# Checks that the built-in stores are no slower than those of an earlier build. Allow 2 minutes on two cores.
#
#   sudo depbench run experiments/performance/servers.yaml \
#     --set compare.reference.targets.depfast-raft.path=OLD --set compare.reference.targets.depfast-copilot.path=OLD

name: servers
description: The built-in stores of two builds, side by side.

cluster: {local: {servers: 3}}
targets:
  - depfast-raft: {}
  - depfast-copilot: {}
workload: {clients: 64, connections: 16}
phases: {warmup: 1s, baseline: 2s}
compare: {reference: {}, candidate: {}, tolerance: 10%}
trials: 7
