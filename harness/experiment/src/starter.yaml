# yaml-language-server: $schema=depbench.schema.json
#
# A depbench experiment. `depbench plan FILE` shows its trials, `depbench check FILE` checks that this machine supports it,
# and `depbench run FILE` runs it. `depbench schema > depbench.schema.json` lets editors complete what you write.
# Quantities carry their unit: 5%, 15x, 10s, 40ms, 16B, 50MB, 5000/s.

name: my-experiment # names the directory of results
description: What happens when one follower gets 5 % of its usual CPU time?

# Where the nodes come from. `local` runs them all on this machine: servers s1, s2, … and clients c1, …
cluster:
  local:
    servers: 3
    # clients: 1         # nodes that drive the load
    # mode: auto         # root: namespaces, CPU budgets, own disks; user: namespaces without root; plain: processes
    # budget: auto       # CPU of each server; {each: 0.3cpu}, or none to measure speed instead of faults
    # disk: {own: 512MiB}  # a disk for each server, or shared

# The systems under test, one after another. `depbench list` shows all.
targets:
  - depfast-raft: {} # {durability: memory} acknowledges writes without syncing them to disk
  # - etcd: {}       # the package etcd-server, or {path: /opt/etcd/etcd}
  # - redis: {}      # unreplicated: the upper bound; it has no follower, so the fault below must go on the leader

# The load: clients share connections, each with one request in flight.
workload:
  clients: 64
  connections: 16
  write: 100%
  value: 16B
  mode: {closed: {}} # or a fixed rate: {open: {rate: 5000/s, arrivals: poisson}}

# How long each phase of a trial lasts. The phase with the fault is compared with the baseline.
phases:
  warmup: 1s
  baseline: 3s
  fault: 5s
  recovery: 3s

# What becomes slow. `on` names a role or a node ({node: s2}). Slowing a majority needs `allow_majority: true`.
faults:
  - name: slow
    type: {cpu.quota: {share: 5%, of: usage}} # or a fixed amount of CPU time: {cpus: 0.05cpu}
    on: {role: follower, count: 1}
    during: fault
    # other types: {cpu.contention: {weight: 15x}}, {memory.limit: {bytes: 50MB}},
    #              {net.delay: {delay: 40ms, jitter: 4ms}}, {process.pause: {for: 100ms, period: 1s}}

# Every combination of these values is one cell of the experiment. Faults and targets are addressed by name.
# sweep:
#   workload.clients: [16, 64, 256]
#   faults.slow.type.cpu.quota.share: [5%, 50%]

# Measures each cell until its throughput with the fault is known to within 5 %, and for three minutes at most.
measure: {until: {precision: 5%}, longest: 3m}

# Conditions on the results, which decide the exit code. With them, `until: decided` stops as soon as the verdict is known.
# expect:
#   - {of: throughput, at_least: 0.9x}

trials: 1 # how often each cell is measured at least, each time with fresh servers
seed: 42  # the order of trials, the keys and the arrivals follow from it
