# The data is in no volume, and the programs that fill its folder also create it. The primary admits only its own subnet.
x-depbench: {login: {user: db, database: postgres}, endpoints: leader, start_within: 3m}
x-db: &db
  image: ${IMAGE}
  environment: {PGDATA: /home/db/data}
services:
  primary:
    <<: *db
    command:
      - sh
      - -ec
      - |
        initdb --no-sync --no-locale -A trust
        printf 'host %s all samenet trust\n' all replication >>$$PGDATA/pg_hba.conf
        exec postgres -h '*'
  standby:
    <<: *db
    command: [sh, -ec, 'until pg_basebackup -h primary -R -N -c fast -D $$PGDATA; do sleep 1; done; exec postgres -h "*"']
