name: cold-reads
cluster: {local: {servers: 1, disk: {own: 1GiB}, machine: {memory: 80MB}}}
targets:
  - command:
      name: postgres-small
      driver: postgres
      endpoints: leader
      port: 5432
      durability: memory
      user: nobody
      env: {LC_ALL: C}
      files:
        start.sh: |
          #!/bin/sh
          set -e
          PATH=$PATH:$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
          initdb --pgdata=db --username=depbench --auth=trust --no-sync
          echo 'CREATE DATABASE depbench' | postgres --single -D db template1
          echo 'host depbench depbench all trust' >db/pg_hba.conf
          exec postgres -D db -h {address} -k '' -c shared_buffers=32MB -c synchronous_commit=off -c autovacuum=off \
            -c dynamic_shared_memory_type=mmap
      start: [sh, "{data}/start.sh"]
      stop: [sh, -c, "kill -QUIT $(head -n 1 db/postmaster.pid)"]
workload: {clients: 4, think: 10ms, write: 0%, value: 16KB, keys: {uniform: {count: 5000}}, preload: 5000}
phases: {warmup: 1s, baseline: 3s, fault: 9s}
faults: [{type: {disk.stall: {on: all, files: "base/*"}}, on: {node: s1, allow_majority: true}}]
expect: [outage <= 3s, never stays-down]
trials: 2
