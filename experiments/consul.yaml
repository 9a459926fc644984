# yaml-language-server: $schema=depbench.schema.json
#
# This example measures Consul's key-value store through the HTTP driver (see docs/reference/http.md). It requires the program
# `consul`, and was tested with version 1.7.3.

name: consul
description: Consul while the packets of one follower are late.

cluster: {local: {servers: 3, clients: 1}}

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
      term: {http: "http://{address}:{port}/v1/agent/self", json: /Stats/raft/term}
      group: {http: "http://{address}:{port}/v1/status/leader"}
      version: [consul, version]

workload: {clients: 16, write: 50%, sample_keys: 10, keys: {uniform: {count: 1000}}}
phases: {warmup: 3s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - {name: slow-follower, type: {net.delay: {delay: 40ms}}, on: {role: follower}}
trials: 3
