# yaml-language-server: $schema=depbench.schema.json
#
# This example measures etcd's JSON gateway through the HTTP driver (see docs/reference/http.md). The gateway encodes keys and values
# in base64. It requires the package etcd-server.

name: etcd-json
description: etcd over HTTP while the packets of one follower are late.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - command:
      name: etcd-json
      driver: http
      http:
        write: {method: POST, path: /v3/kv/put, json: '{"key": "{key_base64}", "value": "{value_base64}"}'}
        read: {method: POST, path: /v3/kv/range, json: '{"key": "{key_base64}"}'}
        value: {json: /kvs/0/value, base64: true, optional: true}
      port: 2379
      user: nobody
      durability: fsync
      reads: quorum
      endpoints: leader
      lists:
        peers: {each: "{name}=http://{address}:2380", between: ","}
      start:
        - etcd
        - --name={name}
        - --data-dir={data}/etcd
        - --listen-peer-urls=http://{address}:2380
        - --initial-advertise-peer-urls=http://{address}:2380
        - --listen-client-urls=http://{address}:{port}
        - --advertise-client-urls=http://{address}:{port}
        - --initial-cluster={peers}
      leader: {http: "http://{address}:{port}/metrics", matches: "(?m)^etcd_server_is_leader 1"}
      group: {http: "http://{address}:2380/members", json: /0/id}
      version: [etcd, --version]

workload: {clients: 16, write: 50%, sample_keys: 10, keys: {uniform: {count: 1000}}}
phases: {warmup: 3s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - {name: slow-follower, type: {net.delay: {delay: 40ms}}, on: {role: follower}}
trials: 3
