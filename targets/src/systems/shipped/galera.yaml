# MariaDB with Galera
name: galera
driver: mysql
endpoints: leader
port: 3306
durability: fsync
lists:
  # Nobody for the first member, which so begins the group.
  joined: {each: "{address}", between: ",", of: earlier}
files:
  my.cnf: |
    [mysqld]
    user=root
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
    wsrep_cluster_address=gcomm://{joined}
    wsrep_node_name={name}
    wsrep_node_address={address}
    wsrep_sst_method=mariabackup
    wsrep_sst_auth=root:
    wsrep_provider_options="gcache.size=32M;gmcast.listen_addr=tcp://{address}:4567"
    # It listens on all addresses there, and members may share a machine.
    wsrep_sst_receive_address={address}:444{index}
prepare:
  - mariadb-install-db
  - --defaults-file={data}/my.cnf
  - --auth-root-authentication-method=normal
  - --skip-test-db
start: [mariadbd, "--defaults-file={data}/my.cnf"]
ready:
  command: [mariadb, "--socket={data}/my.sock", --user=root, --execute, SHOW STATUS LIKE 'wsrep_ready']
  matches: "ON"
# One after the other gets a copy of the database from the first.
start_within: 3m
form:
  - mariadb
  - --socket={data}/my.sock
  - --user=root
  - --execute
  - CREATE DATABASE depbench; CREATE USER depbench; GRANT ALL ON depbench.* TO depbench
leader: {text: "{index}", is: "1"}
version: [mariadbd, --version]
