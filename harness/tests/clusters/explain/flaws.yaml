# Each planted flaw of the test store, and the store without one, while a follower is short of CPU time.

name: flaws
cluster: {local: {servers: 3, disk: shared}}
targets:
  - command:
      name: store
      driver: redis
      port: 7000
      durability: memory
      lists: {all: {each: "{address}", between: " "}}
      env: {FLAW: none}
      leader: {text: "{name}", is: s1}
      group: {text: any}
      start: [sh, -c, "exec python3 {folder}/../../store.py {address} {all} --log={data} --flaw=$FLAW"]
workload: {clients: 4, connections: 4}
phases: {warmup: 1s, baseline: 3s, fault: 7s}
faults: [{name: slow, type: {cpu.quota: {share: 4%}}, on: {node: s2}}]
cases:
  - {labels: {flaw: none}, set: {targets.store.env.FLAW: none, phases.recovery: 5s}}
  - {labels: {flaw: waits-for-slow-member}, set: {targets.store.env.FLAW: waits-for-slow-member}}
  - {labels: {flaw: blocked-sender}, set: {targets.store.env.FLAW: blocked-sender}}
  - {labels: {flaw: flow-control}, set: {targets.store.env.FLAW: flow-control}}
  - {labels: {flaw: unbounded-buffer}, set: {targets.store.env.FLAW: unbounded-buffer}}
  - {labels: {flaw: backlog-from-disk}, set: {targets.store.env.FLAW: backlog-from-disk}}
  - {labels: {flaw: costly-catch-up}, set: {targets.store.env.FLAW: costly-catch-up}}
  - {labels: {flaw: no-spare-member}, set: {targets.store.env.FLAW: no-spare-member}}
  - {labels: {flaw: memory-growth}, set: {targets.store.env.FLAW: memory-growth}}
  - {labels: {flaw: stays-behind}, set: {targets.store.env.FLAW: stays-behind, phases.recovery: 5s}}
  - {labels: {flaw: stays-slow}, set: {targets.store.env.FLAW: stays-slow, phases.recovery: 5s}}
