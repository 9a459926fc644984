# Irreplaceable: one second in the baseline of the only control was disturbed.
name: etcd
cluster:
  local:
    servers: 3
    clients: 1
    mode: auto
    budget: auto
    pin: auto
    disk:
      own: 512MiB
targets:
- etcd:
    heartbeat: 100ms
    election_timeout: 1s
    endpoints: all
    durability: fsync
workload:
  clients: 64
  connections: 16
  write: 100%
  value: 16B
  keys:
    uniform:
      count: 100000
  mode:
    closed:
      {}
  timeout: 5s
  exactly_once: false
  sample_keys: 0
phases:
  warmup: 1s
  baseline: 3s
  fault: 5s
faults:
- name: slow
  type:
    net.delay:
      delay: 100ms
      jitter: 0s
      distribution: uniform
      correlation: 0%
      order: keep
  "on":
    role: follower
    node: null
    count: 1
    resolve: once
    allow_majority: false
  during: fault
trials: 1
measure:
  until: decided
  longest: 2m
expect:
- of: throughput
  at_least: 90%
  during: fault
- of: p99
  at_most: 50ms
  during: fault
seed: 42
