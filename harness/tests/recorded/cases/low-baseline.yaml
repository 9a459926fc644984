# Irreplaceable: the machine was so busy that one baseline served 18 requests a second, and the other 623.
name: eval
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
- command:
    name: mystore
    driver: http
    http:
      write:
        method: PUT
        path: /{key}
        body: "{value}"
      read:
        method: GET
        path: /{key}
      value:
        base64: false
        optional: false
    port: 8080
    durability: unknown
    endpoints: leader
    lists:
      others:
        each: "{address}"
        of: others
    folder: .
    start:
    - "{folder}/../venv/bin/python"
    - "{folder}/store.py"
    - "{address}"
    - "{data}"
    - "{others}"
    start_within: 1m
    leader:
      http: http://{address}:{port}/leader
      is: "{address}"
    group:
      http: http://{address}:{port}/leader
- etcd:
    heartbeat: 100ms
    election_timeout: 1s
    endpoints: leader
    durability: fsync
workload:
  clients: 16
  connections: 16
  write: 100%
  value: 2KiB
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
      delay: 40ms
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
sweep:
  faults.slow.on:
  - role: follower
  - role: leader
cases:
- labels:
    fault: Slow CPU
  set:
    faults.slow.type:
      cpu.quota:
        share: 5%
- labels:
    fault: CPU contention
  set:
    faults.slow.type:
      cpu.contention:
        weight: 15x
- labels:
    fault: Memory limit
  set:
    faults.slow.type:
      memory.limit:
        bytes: 50MB
- labels:
    fault: Slow disk
  set:
    faults.slow.type:
      disk.throughput:
        rate: 128KB/s
- labels:
    fault: Disk contention
  set:
    faults.slow.type:
      disk.contention: {}
- labels:
    fault: Slow network
  set:
    faults.slow.type:
      net.delay:
        delay: 40ms
trials: 2
measure:
  until:
    precision: 10%
  longest: 22s
figures:
- name: eval
  panels:
  - title: Slow follower
    draw: bars
    where:
      faults.slow.on: role-follower
    series:
    - target
    by:
    - fault
    x: throughput
    "y": throughput
    relative: true
  - title: Slow leader
    draw: bars
    where:
      faults.slow.on: role-leader
    series:
    - target
    by:
    - fault
    x: throughput
    "y": throughput
    relative: true
  - title: MyStore
    draw: cdf
    where:
      faults.slow.on: role-leader
      target: mystore
    series:
    - fault
    x: throughput
    "y": throughput
  - title: etcd
    draw: cdf
    where:
      faults.slow.on: role-leader
      target: etcd
    series:
    - fault
    x: throughput
    "y": throughput
seed: 42
