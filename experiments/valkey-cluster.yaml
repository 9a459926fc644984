# yaml-language-server: $schema=depbench.schema.json
#
# Three shards with one replica each, so three members are leaders. The example requires Valkey and the Python package
# valkey, and was tested with Valkey 9.1. Nothing has a password, so keep it on a private network.
#
# A primary that hangs is replaced after `cluster-node-timeout`, and the other shards keep theirs. Replication is
# asynchronous, so a write waits only for the flush of its key's primary.

name: valkey-cluster
description: Valkey Cluster while the primary of one shard hangs.

cluster: {local: {servers: 6, clients: 1}}

targets:
  - command:
      name: valkey-cluster
      driver: adapter
      adapter: {command: [python3, "{folder}/valkey_cluster_adapter.py"]}
      port: 6379
      user: nobody
      durability: fsync-one
      reads: leader
      lists:
        members: {each: "{address}:{port}"}
      files:
        valkey.conf: |
          bind {address}
          port {port}
          protected-mode no
          save ""
          appendonly yes
          appendfsync always
          repl-diskless-sync-delay 0
          cluster-enabled yes
          cluster-node-timeout 2000
          cluster-require-full-coverage no
      start: [valkey-server, "{data}/valkey.conf", --dir, "{data}"]
      form: [valkey-cli, --cluster, create, "{members}", --cluster-replicas, "1", --cluster-yes]
      role: {command: [valkey-cli, -h, "{address}", role], matches: '^\w+'}
      roles: {master: leader, slave: follower}
      term: {command: &state [valkey-cli, -h, "{address}", cluster, info], matches: 'cluster_my_epoch:(\d+)'}
      group: {command: *state, matches: '(?s)cluster_state:ok.*cluster_known_nodes:{count}\b'}
      version: [valkey-server, --version]

workload: {clients: 4, think: 20ms, write: 50%, keys: {uniform: {count: 200}}}
phases: {warmup: 3s, baseline: 6s, fault: 15s}
faults:
  - {name: hung, type: {process.pause: {}}, on: {role: leader}}
expect:
  - never: stays-down
  - never: needless-election
