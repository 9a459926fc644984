# yaml-language-server: $schema=../depbench.schema.json
#
# Whether a fault moves the gauges of the healthy nodes. It requires root. Allow 12 minutes on two cores.

name: gauge
description: The leader of DepFast-Raft under every type of fault.

cluster: {local: {servers: 3}}
targets: [{depfast-raft: {}}]
workload: {clients: 64}
phases: {warmup: 1s, baseline: 2s, fault: 3s, recovery: 2s}
# A fault on the leader changes the work of the whole machine most.
faults:
  - {name: slow, type: {cpu.quota: {share: 20%}}, on: {role: leader}}
cases:
  - {labels: {fault: cpu.quota}}
  - {labels: {fault: cpu.contention}, set: {faults.slow.type: {cpu.contention: {weight: 15x}}}}
  - {labels: {fault: memory.limit}, set: {faults.slow.type: {memory.limit: {share: 70%}}}}
  - {labels: {fault: memory.contention}, set: {faults.slow.type: {memory.contention: {bytes: 64MiB}}}}
  - {labels: {fault: disk.throughput}, set: {faults.slow.type: {disk.throughput: {rate: 1MB/s}}}}
  - {labels: {fault: disk.iops}, set: {faults.slow.type: {disk.iops: {rate: 200/s}}}}
  - {labels: {fault: disk.contention}, set: {faults.slow.type: {disk.contention: {writers: 4}}}}
  - {labels: {fault: disk.latency}, set: {faults.slow.type: {disk.latency: {delay: 2ms}}}}
  - {labels: {fault: disk.stall}, set: {faults.slow.type: {disk.stall: {}}}}
  - {labels: {fault: net.delay}, set: {faults.slow.type: {net.delay: {delay: 2ms}}}}
  - {labels: {fault: net.loss}, set: {faults.slow.type: {net.loss: {share: 2%}}}}
  - {labels: {fault: net.reorder}, set: {faults.slow.type: {net.reorder: {share: 10%, delay: 2ms}}}}
  - {labels: {fault: net.duplicate}, set: {faults.slow.type: {net.duplicate: {share: 20%}}}}
  - {labels: {fault: net.corrupt}, set: {faults.slow.type: {net.corrupt: {share: 2%}}}}
  - {labels: {fault: net.rate}, set: {faults.slow.type: {net.rate: {rate: 500KB/s}}}}
  - {labels: {fault: net.partition}, set: {faults.slow.type: {net.partition: {}}}}
  - {labels: {fault: process.pause}, set: {faults.slow.type: {process.pause: {for: 20ms, period: 100ms}}}}
  - {labels: {fault: process.kill}, set: {faults.slow.type: {process.kill: {}}}}
trials: 4
skip_impossible: true
