name: x
cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}, {etcd: {}}]
figures:
  - name: mine
    panels:
      - {draw: bars}
      - {draw: cdf, series: [traget], relative: true}
      - {draw: table, by: [target]}
    published: {source: somebody, data: theirs.csv}
    claims: [{says: It is so., shows: ratio}]
