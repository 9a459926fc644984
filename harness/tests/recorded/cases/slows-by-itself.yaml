# Irreplaceable: other work disturbed the later phase of both controls throughout.
name: slow
cluster:
  local:
    servers: 1
    clients: 1
    mode: auto
    budget: none
    pin: auto
    disk:
      own: 512MiB
targets:
- command:
    name: slow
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
    durability: memory
    start:
    - python3
    - /scratch/srv.py
    - "{address}"
    - slow
    start_within: 1m
    group:
      text: any
workload:
  clients: 12
  connections: 16
  write: 100%
  value: 16B
  keys:
    uniform:
      count: 100000
  mode:
    closed: {}
  timeout: 5s
  exactly_once: false
  sample_keys: 0
phases:
  warmup: 1s
  baseline: 2s
  fault: 3s
faults:
- name: d
  type:
    net.delay:
      delay: 20ms
      jitter: 0s
      distribution: uniform
      correlation: 0%
      order: keep
  "on":
    role: null
    node: s1
    count: 1
    resolve: once
    allow_majority: true
  during: fault
trials: 1
measure:
  until: decided
  longest: 1m
expect:
- of: throughput
  at_least: 0.6x
  during: fault
seed: 42
