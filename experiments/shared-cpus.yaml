# yaml-language-server: $schema=depbench.schema.json
#
# Why latency grows faster with the number of replicas in smr-table1 than in the study, where each replica had a machine. Four of
# nine replicas are stopped. The leader then needs as many replies as before, and has fewer to choose from. If requests become
# much faster nevertheless, those four had been taking the CPUs from the others. Takes about two minutes.

name: shared-cpus
description: Nine replicas of ZooKeeper on one machine, of which four followers stop using its CPUs.

cluster: {local: {servers: 9, budget: none, pin: none, disk: shared}}
targets: [{zookeeper: {durability: memory, endpoints: leader, heap: 256MiB}}]
workload: {clients: 1, keys: {uniform: {count: 1000}}}
phases: {warmup: 4s, baseline: 3s, fault: 3s, recovery: 5s}
faults: [{name: stopped, type: {process.pause: {}}, on: {role: follower, count: 4}}]
trials: 4
expect: [{of: mean, at_most: 1x}]
