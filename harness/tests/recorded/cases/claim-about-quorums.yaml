name: claim-about-quorums
cluster: {local: {servers: 2, budget: none, pin: none, disk: shared}}
targets: [{depfast-raft: {}}]
workload: {clients: 2, think: 10ms}
phases: {warmup: 0s, baseline: 2s}
figures:
  - name: waits
    panels: [{draw: waits, clients_at_leader: true}]
    published: {source: the DepFast paper, data: depfast-waits}
    claims: [{says: Members never wait for a single other member., shows: quorums}]
