# yaml-language-server: $schema=../depbench.schema.json
#
# A replica behind a slow link never catches up, although the link is fast enough for the writes. While it receives a copy of
# the data, the new writes overflow its buffer on the primary. The primary drops it, and the copy starts again.
# The data and the buffer are at least a hundred times smaller here than in the report.
#
# Report:   https://github.com/valkey-io/valkey/issues/3044 and https://github.com/valkey-io/valkey/issues/1649
# Affected: Valkey (conda-forge: valkey-server) with a buffer that holds fewer writes than arrive during one copy.
# Control:  the same program with a larger buffer.

name: valkey-resync-loop
cluster: {local: {servers: 3}}
targets:
  - command:
      name: valkey-replicas
      driver: redis
      endpoints: leader
      port: 6379
      user: nobody
      durability: memory
      lists:
        earlier: {each: "{address}", between: " ", of: earlier}
      env: {BUFFER: 2mb}
      files:
        start.sh: |
          #!/bin/sh
          set -- {earlier}
          exec valkey-server --bind {address} --protected-mode no --save "" --rdbcompression no --repl-diskless-sync-delay 0 \
            --repl-backlog-size 1mb --client-output-buffer-limit "replica $BUFFER 0 0" ${1:+--replicaof $1 {port}}
      start: [sh, "{data}/start.sh"]
      version: [valkey-server, --version]
      metrics: {command: [valkey-cli, -h, "{address}", info, stats], gauges: [sync_full]}
workload: {clients: 16, value: 10KB, keys: {uniform: {count: 2000}}, preload: 2000, mode: {open: {rate: 60/s}}}
phases: {warmup: 2s, baseline: 3s, fault: 5s, recovery: 25s}
faults:
  - {name: restart, type: {process.kill: {}}, on: {node: s2}}
  - {name: slow-link, type: {net.rate: {rate: 4MB/s}}, on: {link: {from: s1, to: s2}, allow_majority: true}, during: recovery}
expect: [{never: stays-behind}]
cases:
  - {labels: {case: affected}}
  - {labels: {case: control}, set: {targets.valkey-replicas.env.BUFFER: 64mb}}
