# yaml-language-server: $schema=../depbench.schema.json
#
# A leader whose disk hangs stays the leader, and no write succeeds. Its heartbeats are sent by a routine that never touches
# the disk, so the followers see no reason for an election.
#
# Report:   https://github.com/hashicorp/consul/issues/22064 and https://github.com/hashicorp/raft/issues/503
# Affected: Consul (conda-forge: consul). We know of no fixed version.
# Control:  etcd (Debian: etcd-server) under the same fault.

name: consul-stuck-leader
cluster: {local: {servers: 3}}
targets:
  - command:
      name: consul
      driver: http
      http:
        write: {method: PUT, path: "/v1/kv/{key}", body: "{value}"}
        read: {method: GET, path: "/v1/kv/{key}?raw&consistent"}
        answers:
          - {status: 500, matches: No cluster leader, means: unavailable}
          - {status: 200, matches: '^false\s*$', means: unknown}
      port: 8500
      user: nobody
      durability: fsync
      reads: quorum
      endpoints: leader
      lists:
        join: {each: "-retry-join={address}", of: others}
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
      leader: {http: "http://{address}:{port}/v1/status/leader", matches: '"{address}:'}
      group: {http: "http://{address}:{port}/v1/status/leader"}
      version: [consul, version]
  - etcd: {endpoints: leader}
workload: {clients: 4, think: 40ms, timeout: 2s}
phases: {warmup: 1s, baseline: 3s, fault: 15s}
faults:
  - {name: stuck-disk, type: {disk.stall: {}}, on: {role: leader}}
expect: [{never: stays-down}]
cases:
  - {labels: {case: affected}, targets: [consul]}
  - {labels: {case: control}, targets: [etcd]}
