# yaml-language-server: $schema=depbench.schema.json
#
# This example measures MariaDB with Galera, and lets sysbench generate the load. All members of Galera are equal, and all of
# them certify every transaction. depbench calls the member that the clients write to the leader.
#
# It requires the Debian packages mariadb-server, mariadb-backup, socat and sysbench, and was tested with MariaDB 10.11.

name: galera
description: MariaDB with Galera while one member has little of its CPU.

cluster: {local: {servers: 3, clients: 1}}

targets:
  - galera: {} # `depbench init --target galera` writes out how it is started

workload:
  clients: 16
  # Without `command`, depbench's own clients generate the load.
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
      # Otherwise sysbench exits when two updates of the same row conflict.
      - --mysql-ignore-errors=all
      - run
    prints: sysbench
phases: {warmup: 5s, baseline: 10s, fault: 10s, recovery: 5s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%, of: usage}}
    on: {role: follower}
trials: 3
