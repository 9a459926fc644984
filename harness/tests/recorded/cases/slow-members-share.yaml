name: slow-members-share
cluster: {local: {servers: 3}}
targets:
  - command:
      name: etcd-http
      driver: http
      http:
        write: {method: POST, path: /v3/kv/put, json: '{"key": "{key_base64}", "value": "{value_base64}"}'}
        read: {method: POST, path: /v3/kv/range, json: '{"key": "{key_base64}"}'}
        value: {json: /kvs/0/value, base64: true, optional: true}
      port: 2379
      durability: fsync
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
workload: {rate: 200/s}
faults: [{type: net.delay=1s, on: follower}]
expect: [p90 <= 300ms]
measure: {until: decided, longest: 45s}
cases:
  - {labels: {clients: chosen}}
  - {labels: {clients: few}, set: {workload.clients: 64}}
