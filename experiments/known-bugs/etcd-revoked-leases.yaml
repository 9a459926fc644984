# yaml-language-server: $schema=../depbench.schema.json
#
# A leader whose log hangs revokes leases that their clients keep alive, which deletes their keys. The others elect a new
# leader, but the old one does not notice. It misses the renewals, and asks the new leader to revoke every lease.
#
# Report:   https://github.com/etcd-io/etcd/issues/15247
# Affected: etcd 3.4.23. Run fetch-etcd.sh in this folder to get both versions.
# Control:  etcd 3.5.16.

name: etcd-revoked-leases
cluster: {local: {servers: 3}}
targets:
  - command:
      name: etcd-leases
      driver: adapter
      adapter: {command: [python3, "{folder}/leases.py"]}
      port: 2379
      user: nobody
      durability: fsync
      lists:
        peers: {each: "{name}=http://{address}:2380", between: ","}
      env:
        ETCD_NAME: "{name}"
        ETCD_DATA_DIR: "{data}/etcd"
        ETCD_LISTEN_PEER_URLS: http://{address}:2380
        ETCD_INITIAL_ADVERTISE_PEER_URLS: http://{address}:2380
        ETCD_LISTEN_CLIENT_URLS: http://{address}:{port}
        ETCD_ADVERTISE_CLIENT_URLS: http://{address}:{port}
        ETCD_INITIAL_CLUSTER: "{peers}"
      start: [etcd]
      leader: {http: "http://{address}:{port}/metrics", matches: "etcd_server_is_leader 1"}
      group: {http: "http://{address}:{port}/metrics", matches: '(?s)(etcd_network_active_peers[{][^}]*[}] 1.*){2}'}
workload: {clients: 3, think: 50ms, write: 50%, keys: {uniform: {count: 10}}, sample_keys: 10}
phases: {warmup: 1s, baseline: 3s, fault: 14s, recovery: 4s}
faults:
  - {name: stuck-log, type: {disk.stall: {files: "*.wal"}}, on: {role: leader}}
cases:
  - {labels: {case: affected}, set: {targets.etcd-leases.start: [~/.cache/depbench/etcd-bookworm]}}
  - {labels: {case: control}, set: {targets.etcd-leases.start: [~/.cache/depbench/etcd-trixie]}}
