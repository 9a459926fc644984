# Irreplaceable: the trials of one build differed widely by chance.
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
    path: /opt/old/etcd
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
    disk.latency:
      delay: 10ms
      "on": fsync
      by: auto
  "on":
    role: leader
    node: null
    count: 1
    resolve: once
    allow_majority: false
  during: fault
sweep:
  targets.etcd.path:
  - /opt/old/etcd
  - /usr/bin/etcd
trials: 1
measure:
  until:
    precision: 10%
  longest: 35s
seed: 42
