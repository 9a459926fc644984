# PostgreSQL (Debian: postgresql): a primary with synchronous standbys
name: postgres
driver: postgres
endpoints: leader
port: 5432
reads: leader
durability: fsync
user: nobody
env: {LC_ALL: C}
lists:
  addresses: {each: "{address}", between: " "}
  standbys: {each: '"{name}"', between: ", ", of: others}
files:
  settings.conf: |
    port = {port}
    unix_socket_directories = ''
    max_connections = 1100
    max_wal_senders = 32
    # A standby that falls behind under a fault must still find the log that it lacks.
    wal_keep_size = 512MB
    # A server that is killed then leaves nothing in /dev/shm.
    dynamic_shared_memory_type = mmap
  start.sh: |
    #!/bin/sh
    set -e
    # Debian keeps the server's programs off the PATH.
    PATH=$PATH:$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
    method=$1 names=
    set -- {addresses}
    if [ -d db ]; then
      # It was killed. The lock names a process whose number may have been given to another.
      rm -f db/postmaster.pid
    elif [ {index} = 1 ]; then
      initdb --pgdata=db --username=postgres --auth=reject --no-sync
      printf '%s\n' 'CREATE ROLE standby LOGIN REPLICATION' 'CREATE ROLE depbench LOGIN IN ROLE pg_read_all_stats' \
        'ALTER DATABASE postgres RENAME TO depbench' 'ALTER DATABASE depbench OWNER TO depbench' |
        postgres --single -D db -c exit_on_error=on template1
      # The superuser, who could run programs, cannot log in.
      printf '%s\n' 'host depbench depbench all trust' 'host replication standby all trust' >db/pg_hba.conf
      cat settings.conf >>db/postgresql.conf
    else
      until pg_isready --quiet --host="$1" --port={port} --username=depbench; do sleep 0.2; done
      pg_basebackup --pgdata=db --write-recovery-conf --checkpoint=fast --no-sync --no-manifest \
        --dbname="host=$1 port={port} user=standby application_name={name}"
    fi
    # With the primary, half of the members (rounded down) are a majority.
    [ {count} = 1 ] || names="$method $(({count} / 2)) "'({standbys})'
    exec postgres -D db -h {address} -c "synchronous_standby_names=$names"
start: [sh, "{data}/start.sh", ANY] # or FIRST
start_within: 3m
# The primary streams to all others, and each of those receives.
group:
  command:
    - psql
    - host={address} port={port} user=depbench
    - -XAtc
    - >-
      SELECT CASE WHEN pg_is_in_recovery() THEN EXISTS (SELECT FROM pg_stat_wal_receiver)
      ELSE (SELECT count(*) + 1 FROM pg_stat_replication WHERE state = 'streaming') = {count} END
  is: t
# After SIGTERM it would wait for its clients and write a checkpoint.
stop: [sh, -c, "kill -QUIT $(head -n 1 db/postmaster.pid)"]
version: [sh, -c, 'PATH=$PATH:$(printf "%s\n" /usr/lib/postgresql/*/bin | sort -V | tail -n 1); postgres --version']
