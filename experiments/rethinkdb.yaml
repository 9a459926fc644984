# yaml-language-server: $schema=depbench.schema.json
#
# This example requires the program `rethinkdb` (see docs/reference/targets/databases.md).

name: rethinkdb
description: RethinkDB while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1}}
targets: [{rethinkdb: {endpoints: leader}}]
workload: {clients: 32, keys: {uniform: {count: 10000}}}
phases: {warmup: 5s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
trials: 3
