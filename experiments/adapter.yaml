# yaml-language-server: $schema=depbench.schema.json
#
# This example generates the load through a system's own client library (see docs/reference/adapter.md). The adapter in adapter.py
# wraps the Python client of Redis. It requires the Debian packages redis-server and python3-redis.

name: adapter
description: Redis with two asynchronous replicas, through redis-py, while the packets of one replica are late.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - command:
      name: redis-py
      driver: adapter
      adapter:
        command: [/usr/bin/python3, "{folder}/adapter.py"]
      port: 6379
      user: nobody
      durability: memory
      endpoints: leader
      lists:
        all: {each: "{address}", between: " "}
      files:
        start.sh: |
          #!/bin/sh
          set -- {all}
          if [ {index} = 1 ]; then set --; else set -- --replicaof "$1" {port}; fi
          exec redis-server --bind {address} --port {port} --protected-mode no --save "" --repl-diskless-sync-delay 0 "$@"
      start: [sh, "{data}/start.sh"]
      leader: {command: [redis-cli, -h, "{address}", role], matches: ^master}
      group: {command: [redis-cli, -h, "{address}", role], matches: "(?m)^(master|connected)$"}
      version: [redis-server, --version]

workload: {clients: 4, write: 50%, sample_keys: 10, keys: {uniform: {count: 1000}}, mode: {open: {rate: 500/s}}}
phases: {warmup: 2s, baseline: 5s, fault: 5s, recovery: 2s}
faults:
  - {name: slow-replica, type: {net.delay: {delay: 40ms}}, on: {role: follower}}
trials: 3
