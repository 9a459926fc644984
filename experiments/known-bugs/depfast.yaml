# yaml-language-server: $schema=../depbench.schema.json
#
# The faults that the other experiments in this folder put on a follower, applied
# to DepFast-Raft and DepFast-Copilot. Every case should pass.

name: depfast
cluster: {local: {servers: 3, disk: {own: 2GiB}}}
targets: [{depfast-raft: {}}, {depfast-copilot: {}}]
workload: {clients: 8, think: 40ms, write: 50%, keys: {uniform: {count: 16}}, sample_keys: 16, timeout: 2s}
phases: {warmup: 1s, baseline: 3s, fault: 10s, recovery: 6s}
faults:
  - {name: fault, type: {disk.stall: {on: all}}, on: {role: follower}}
expect: [{never: stays-down}, {never: needless-election}, {never: stays-behind}]
cases:
  - labels: {like: frozen-disk}
  - labels: {like: returning-follower}
    set: {faults.fault.type: {net.partition: {}}, phases.fault: 5s, phases.recovery: 8s}
  - labels: {like: slow-follower}
    set: {faults.fault.type: {disk.latency: {delay: 300ms}}, phases.fault: 6s}
  - labels: {like: resync-loop}
    set:
      workload: {clients: 16, value: 10KB, keys: {uniform: {count: 2000}}, preload: 2000, mode: {open: {rate: 100/s}}}
      phases: {warmup: 2s, baseline: 3s, fault: 5s, recovery: 25s}
      faults:
        - {name: restart, type: {process.kill: {}}, on: {role: follower}}
        - {name: slow-link, type: {net.rate: {rate: 6MB/s}}, on: {role: leader, clients: exempt, allow_majority: true}, during: recovery}
