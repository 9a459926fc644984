# yaml-language-server: $schema=../depbench.schema.json
#
# The CI check of docs/start/tutorial.md. The toy store is repaired here, and the run fails if the bug returns. It requires Python 3.

name: guard
description: The toy store must keep its throughput while one follower is slow.

cluster: {local: {servers: 3, machine: {link_latency: 2ms}}}
targets:
  - command:
      name: store
      start: [python3, "{folder}/store.py", "{address}", "{index}", "{others}"]
      lists: {others: {each: "{address}", of: others}}
      env: {ACKS: "1"}
      port: 8080
      user: nobody
      driver: http
      http:
        write: {method: PUT, path: "/{key}", body: "{value}"}
        read: {method: GET, path: "/{key}"}
      endpoints: leader
      leader: {http: "http://{address}:{port}/leader", is: "{address}"}
      group: {http: "http://{address}:{port}/leader"}
      durability: memory
workload: {clients: 4}
faults:
  - name: slow
    type: {net.delay: {delay: 100ms}}
    on: {role: follower}
phases: {warmup: 1s, baseline: 3s, fault: 3s}
expect: [{of: throughput, at_least: 0.7x}]
measure: {until: decided, longest: 3m}
