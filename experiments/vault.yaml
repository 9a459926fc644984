# yaml-language-server: $schema=depbench.schema.json
#
# This example measures Vault's key-value engine on its integrated Raft storage. Vault starts sealed, and creates its token
# only when it is initialised, so `form` passes that token on (see docs/guides/logins.md). It requires the program `vault` and
# Python 3, and was tested with version 2.0.1. Requests are not encrypted, so keep it on a private network.
#
# `depbench explain experiments/vault.yaml --set workload.write=100%` finds that a write waits for one round trip to one of the
# two standbys, for two flushes of that standby, and for four of the leader, all in turn. This fits Vault's documentation: the
# leader stores an entry, replicates it to a quorum, and applies it to BoltDB before it answers
# (https://developer.hashicorp.com/vault/docs/internals/integrated-storage).

name: vault
description: Vault while the packets of one standby are late.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - command:
      name: vault
      driver: http
      http:
        write:
          method: POST
          path: /v1/depbench/{key}
          headers: &login {X-Vault-Token: "{secret:token}"}
          json: '{"value": "{value}"}'
        read: {method: GET, path: "/v1/depbench/{key}", headers: *login}
        value: {json: /data/value}
      port: 8200
      user: nobody
      durability: fsync
      reads: leader
      endpoints: leader
      lists:
        urls: {each: "http://{address}:{port}"}
      # Without an address, a library in Vault may start a D-Bus daemon.
      env: {DBUS_SESSION_BUS_ADDRESS: "disabled:"}
      files:
        server.hcl: |
          storage "raft" {
            node_id = "{name}"
            path = "{data}"
            # These speed up elections, and the promotion of new members to voters.
            performance_multiplier = 1
            autopilot_reconcile_interval = "3s"
          }
          listener "tcp" {address = "{address}:{port}", tls_disable = true}
          api_addr = "http://{address}:{port}"
          cluster_addr = "https://{address}:8201"
          disable_mlock = true
      start: [vault, server, -config, "{data}/server.hcl"]
      ready: {http: "http://{address}:{port}/v1/sys/seal-status"}
      start_within: 2m
      form: [python3, "{folder}/vault_form.py", "{urls}"]
      form_secrets: {token: {}}
      # A standby answers 429, and a sealed member 503.
      leader: {http: "http://{address}:{port}/v1/sys/health", status: 200}
      term: {http: &state "http://{address}:{port}/v1/sys/storage/raft/autopilot/state", headers: *login, json: "/data/servers/{name}/last_term"}
      # Members join without a vote. The trial must not start before all of them have one.
      group: {http: *state, headers: *login, json: "/data/servers/{name}/status", matches: "^(leader|voter)$"}
      # Some builds give the present time as their build date.
      version: [sh, -c, "vault version | cut -d, -f1"]

workload: {clients: 8, write: 50%, think: 10ms, sample_keys: 10, keys: {uniform: {count: 1000}}}
phases: {warmup: 3s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - {name: slow-standby, type: {net.delay: {delay: 40ms}}, on: {role: follower}}
trials: 3
