name: x
cluster: {local: {servers: 3}}
targets: [{etcd: {}}]
figures:
  - name: mine
    panels:
      - draw: bars
        claim: {says: Half is left., at_least: 0.4x, at_most: 0.6x}
        within: 2x
    published: {source: somebody}
    claims: [{says: Most is left., at_least: 0.8x, accept: 0.6x}]
