# Irreplaceable: Consul 1.7.3 deposed its leader by chance, just before the end of one trial.
name: consul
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
    name: consul
    driver: http
    http:
      write:
        method: PUT
        path: /v1/kv/{key}
        body: "{value}"
      read:
        method: GET
        path: /v1/kv/{key}?raw&consistent
      value:
        base64: false
        optional: false
      answers:
      - status: 500
        matches: No cluster leader
        means: unavailable
      - status: 200
        matches: ^false\s*$
        means: unknown
    port: 8500
    durability: fsync
    reads: quorum
    endpoints: leader
    lists:
      join:
        each: -retry-join={address}
        of: others
    files:
      consul.hcl: |
        # Otherwise Consul contacts its makers.
        disable_update_check = true
        ports {http = {port}, dns = -1, serf_wan = -1}
        retry_interval = "1s"
        # The default makes elections five times slower.
        performance {raft_multiplier = 1}
        # All clients of a node have one address, from which Consul takes 200 connections by default.
        limits {http_max_conns_per_client = 900}
    start:
    - consul
    - agent
    - -server
    - -config-file={data}/consul.hcl
    - -node={name}
    - -data-dir={data}/consul
    - -bind={address}
    - -client={address}
    - -bootstrap-expect={count}
    - "{join}"
    start_within: 1m
    leader:
      http: http://{address}:{port}/v1/status/leader
      matches: "\"{address}:"
    term:
      http: http://{address}:{port}/v1/agent/self
      json: /Stats/raft/term
    group:
      http: http://{address}:{port}/v1/status/leader
    version:
    - consul
    - version
workload:
  clients: 16
  connections: 16
  write: 50%
  value: 16B
  keys:
    uniform:
      count: 1000
  mode:
    open:
      rate: 50/s
      arrivals: constant
  timeout: 5s
  exactly_once: false
  sample_keys: 10
phases:
  warmup: 1s
  baseline: 3s
  fault: 12s
  recovery: 10s
faults:
- name: slow
  type:
    process.kill:
      signal: kill
      restart: null
  "on":
    role: follower
    node: null
    count: 1
    resolve: once
    allow_majority: false
  during: fault
trials: 2
expect:
- never: needless-election
seed: 42
