name: refusing-primary
cluster: {local: {servers: 3}}
targets:
  - command:
      name: replicas
      driver: redis
      endpoints: leader
      port: 6379
      durability: memory
      lists: {earlier: {each: "{address}", between: " ", of: earlier}}
      files:
        start.sh: |
          #!/bin/sh
          set -- {earlier}
          exec redis-server --bind {address} --protected-mode no --save "" --repl-diskless-sync-delay 0 \
            --min-replicas-to-write 2 --min-replicas-max-lag 2 ${1:+--replicaof $1 {port}}
      start: [sh, "{data}/start.sh"]
workload: {rate: 200/s, write: 50%}
phases: {warmup: 1s, baseline: 3s, fault: 8s, recovery: 2s}
faults: [{type: process.pause, on: follower}]
expect: [outage <= 3s]
trials: 2
