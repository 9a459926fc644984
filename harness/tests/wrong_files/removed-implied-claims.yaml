name: x
cluster: {local: {servers: 3}}
targets: [{etcd: {}}]
figures:
  - name: mine
    panels: [{draw: bars}]
    published: {source: somebody, data: atc22}
