# MariaDB with Galera
name: galera
driver: mysql
endpoints: leader
port: 3306
# All members receive a write before it is acknowledged, but only the one that took it has synced it by then.
durability: fsync-one
note: >-
  galera ran with its default of one applier thread (`wsrep_slave_threads`) and of flow control from 16 waiting writes on
  (`gcs.fc_limit`), so its slowest member limits all writes
user: nobody
lists:
  members: {each: "{address}", between: ","}
  earlier: {each: "'{name}={address}:{port}'", between: " ", of: earlier}
files:
  my.cnf: |
    [mysqld]
    datadir={data}/db
    socket={data}/my.sock
    bind-address={address}
    port={port}
    max_connections=10100
    skip-name-resolve
    # Status checks connect without logging in.
    max_connect_errors=4294967295
    log_warnings=1
    # A read waits for what was committed at other members.
    wsrep_sync_wait=1
    binlog_format=ROW
    innodb_autoinc_lock_mode=2
    innodb_flush_log_at_trx_commit=1
    innodb_log_file_size=32M
    wsrep_on=ON
    wsrep_provider=/usr/lib/galera/libgalera_smm.so
    wsrep_cluster_address=gcomm://{members}
    wsrep_node_name={name}
    wsrep_node_address={address}
    wsrep_sst_method=mariabackup
    wsrep_sst_auth=root:
    # These two are the defaults. They decide how soon a slow member holds up the others.
    wsrep_slave_threads=1
    wsrep_provider_options="gcs.fc_limit=16;gcache.size=32M;gmcast.listen_addr=tcp://{address}:4567"
    wsrep_sst_receive_address={address}:444{index}
    [sst]
    # Otherwise it receives its copy at all addresses of the machine.
    sockopt=,bind={address}
    # Otherwise it leaves logs in /tmp.
    sst-log-archive=0
  start.sh: |
    #!/bin/sh
    set -e
    set -- "--defaults-file={data}/my.cnf"
    if [ -e db/grastate.dat ]; then
      # After a crash only the database knows which writes it has. The member then gets just the missing ones.
      position=$(mariadbd "$@" --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: \([^,]*\).*/\1/p')
      set -- "$@" "--wsrep-start-position=$position"
      # A single member has nobody to join.
      [ {count} != 1 ] || set -- "$@" --wsrep-new-cluster
    elif [ {index} = 1 ]; then
      # Only the very first start founds the group.
      set -- "$@" --wsrep-new-cluster
    else
      # Each gets its copy of the database from the one before it, once that is up, so that no two transfers overlap.
      for before in {earlier}; do :; done
      until socat -u /dev/null "TCP:${before#*=}" 2>/dev/null; do sleep 0.5; done
      set -- "$@" "--wsrep-sst-donor=${before%=*}"
    fi
    exec mariadbd "$@"
prepare:
  - mariadb-install-db
  - --defaults-file={data}/my.cnf
  - --auth-root-authentication-method=normal
  - --skip-test-db
start: [sh, "{data}/start.sh"]
ready:
  command: [mariadb, "--socket={data}/my.sock", --user=root, --execute, SHOW STATUS LIKE 'wsrep_ready']
  matches: "ON"
# One after the other gets a copy of the database.
start_within: 3m
form:
  - mariadb
  - --socket={data}/my.sock
  - --user=root
  - --execute
  - CREATE DATABASE depbench; CREATE USER depbench; GRANT ALL ON depbench.* TO depbench
leader: {text: "{index}", is: "1"}
group:
  command: [mariadb, "--socket={data}/my.sock", --user=root, --execute, SHOW STATUS LIKE 'wsrep_cluster_size']
  matches: '\s{count}$'
version: [mariadbd, --version]
