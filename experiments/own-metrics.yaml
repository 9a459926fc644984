# yaml-language-server: $schema=depbench.schema.json
#
# What does etcd itself report while a follower is slow? Its Prometheus metrics are recorded every second, and the timeline of the
# report draws them below the throughput, with a line for each member. It requires the package etcd-server.

name: own-metrics
description: The metrics of etcd while one follower has 5 % of its usual CPU time.

cluster: {local: {servers: 3}}
targets:
  - command:
      name: etcd-with-metrics
      driver: etcd
      port: 2379
      user: nobody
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
      version: [etcd, --version]
      metrics:
        http: http://{address}:{port}/metrics
        gauges: [etcd_server_proposals_pending]
        counters: [etcd_server_proposals_applied_total, etcd_disk_wal_fsync_duration_seconds_count]
workload: {clients: 64}
phases: {warmup: 3s, baseline: 6s, fault: 10s, recovery: 6s}
faults: [{name: slow, type: {cpu.quota: {share: 5%, of: usage}}, on: {role: follower}}]
