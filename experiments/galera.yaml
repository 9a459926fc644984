# yaml-language-server: $schema=depbench.schema.json
#
# MariaDB with Galera (tried with Debian's 10.11: mariadb-server, mariadb-backup, socat, sysbench). Every transaction is
# certified by all members before it commits, so all of them are equal; the one that clients write to is called the
# leader here.

name: galera
description: MariaDB with Galera while one member has little of its CPU.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - galera: {} # `depbench init --target galera` writes out how it is started

workload:
  clients: 16
  # Without `command`, depbench's own clients make the load.
  command:
    prepare:
      - sysbench
      - oltp_update_non_index
      - --mysql-host={address}
      - --mysql-user=depbench
      - --mysql-db=depbench
      - --table-size=10000
      - prepare
    run:
      - sysbench
      - oltp_update_non_index
      - --mysql-host={address}
      - --mysql-user=depbench
      - --mysql-db=depbench
      - --table-size=10000
      - --threads={clients}
      - --time={seconds}
      - --report-interval=1
      - --percentile=99
      # Rather than end when two updates of one row meet.
      - --mysql-ignore-errors=all
      - run
    prints: sysbench
phases: {warmup: 5s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%}}
    on: {role: follower}
trials: 3
