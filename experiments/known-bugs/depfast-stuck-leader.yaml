# yaml-language-server: $schema=../depbench.schema.json
#
# The stalled disks that the other experiments in this folder give a leader, applied
# to DepFast-Raft and DepFast-Copilot. Every case should pass.

name: depfast-stuck-leader
cluster: {local: {servers: 3, disk: {own: 2GiB}}}
targets: [{depfast-raft: {}}, {depfast-copilot: {}}]
workload: {clients: 8, think: 40ms, write: 50%, keys: {uniform: {count: 16}}, sample_keys: 16, timeout: 2s}
phases: {warmup: 1s, baseline: 3s, fault: 10s, recovery: 6s}
faults:
  - {name: fault, type: {disk.stall: {on: all}}, on: {role: leader}}
expect: [{never: stays-down}]
cases:
  - labels: {like: stuck-leader}
  - labels: {like: revoked-leases}
    set: {faults.fault.type: {disk.stall: {on: fsync}}}
  # So much is written that the leader reaches its limit of 128 MiB for what waits for the disk.
  - labels: {like: stuck-leader-under-load}
    set:
      workload: {clients: 16, value: 100KB, keys: {uniform: {count: 16}}, mode: {open: {rate: 100/s}}, timeout: 2s}
      phases: {warmup: 1s, baseline: 3s, fault: 30s, recovery: 15s}
