# yaml-language-server: $schema=../depbench.schema.json
#
# A primary whose disk hangs keeps answering heartbeats, so no secondary takes over and no write succeeds.
#
# Report:   https://jira.mongodb.org/browse/SERVER-29947
# Affected: MongoDB (conda-forge: mongodb) without its storage watchdog, which is off by default.
# Control:  etcd (Debian: etcd-server) under the same fault. The watchdog cannot be the control, because it ends the
#           process, which depbench counts as a crash.

name: mongodb-stuck-primary
cluster: {local: {servers: 3, disk: {own: 2GiB}}}
targets: [{mongodb: {election_timeout: 2s}}, {etcd: {endpoints: leader}}]
workload: {clients: 4, think: 40ms, timeout: 2s}
# Writes go on for a while after the disk has stalled, on a busy machine for over 20 s.
phases: {warmup: 2s, baseline: 6s, fault: 45s}
faults:
  - {name: stuck-disk, type: {disk.stall: {on: all}}, on: {role: leader}}
expect: [{never: stays-down}]
cases:
  - {labels: {case: affected}, targets: [mongodb]}
  - {labels: {case: control}, targets: [etcd]}
