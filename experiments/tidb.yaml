# yaml-language-server: $schema=depbench.schema.json
#
# This example requires the programs `pd-server`, `tikv-server` and `tidb-server`, and several cores for each node. The
# target has never been run with a real TiDB (see docs/reference/targets/databases.md).

name: tidb
description: TiDB while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1, disk: {own: 10GiB}}}
targets: [{tidb: {}}]
workload: {clients: 32, keys: {uniform: {count: 10000}}}
phases: {warmup: 30s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
trials: 3
