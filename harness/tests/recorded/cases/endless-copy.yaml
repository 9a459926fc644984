name: endless-copy
cluster: {local: {servers: 3}}
targets:
  - command:
      name: redis-replicas
      driver: redis
      endpoints: leader
      port: 6379
      durability: memory
      lists:
        earlier: {each: "{address}", between: " ", of: earlier}
      env: {BUFFER: 1mb}
      files:
        start.sh: |
          #!/bin/sh
          set -- {earlier}
          exec redis-server --bind {address} --protected-mode no --save "" --rdbcompression no --repl-diskless-sync-delay 0 \
            --repl-backlog-size 1mb --rdb-key-save-delay 2000 --client-output-buffer-limit "replica $BUFFER 0 0" ${1:+--replicaof $1 {port}}
      start: [sh, "{data}/start.sh"]
      metrics: {command: [redis-cli, -h, "{address}", info, stats], gauges: [sync_full]}
workload: {rate: 200/s, value: 10KB, keys: {uniform: {count: 1000}}}
phases: {warmup: 1s, baseline: 3s, fault: 5s, recovery: 12s}
faults: [{type: process.pause, on: follower}]
expect: [never stays-behind]
cases:
  - {labels: {buffer: small}}
  - {labels: {buffer: large}, set: {targets.redis-replicas.env.BUFFER: 256mb}}
