# yaml-language-server: $schema=../depbench.schema.json
#
# The toy store of docs/start/tutorial.md with its bug: the leader waits for both followers. It requires Python 3.

name: store
description: A toy store while the packets of one follower are delayed.

cluster: {local: {servers: 3, machine: {link_latency: 2ms}}}
targets:
  - command:
      name: store
      start: [python3, "{folder}/store.py", "{address}", "{index}", "{others}"]
      lists: {others: {each: "{address}", of: others}}
      env: {ACKS: "2"}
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
phases: {warmup: 1s, baseline: 3s, fault: 6s}
faults:
  - name: slow
    type: {net.delay: {delay: 100ms}}
    on: {role: follower}
