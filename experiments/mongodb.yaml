# yaml-language-server: $schema=depbench.schema.json
#
# This example requires the program `mongod`. The disks are larger than the default because its journal alone takes 300 MB.

name: mongodb
description: A replica set of MongoDB while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3, clients: 1, disk: {own: 2GiB}}}
targets: [{mongodb: {}}]
workload: {clients: 32, keys: {uniform: {count: 10000}}}
phases: {warmup: 5s, baseline: 10s, fault: 15s, recovery: 10s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
trials: 3
