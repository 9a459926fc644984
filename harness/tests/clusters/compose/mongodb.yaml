# A primary, a secondary and an arbiter. The test writes the request that forms the set, and a health check sends it.
x-depbench: {start_within: 3m}
x-db: &db
  image: ${IMAGE}
  mem_limit: 700m
  command: mongod --dbpath /data --bind_ip_all --replSet set --oplogSize 50 --keyFile /key --transitionToAuth
  configs: [{source: key, mode: 0400}]
services:
  first:
    <<: *db
    volumes: [./initiate:/initiate]
    healthcheck:
      test: [CMD, bash, -c, 'exec 3<>/dev/tcp/127.0.0.1/27017; cat /initiate >&3; head -c 4 <&3 >/dev/null; read -t 1 -N 999 reply <&3; [[ $$reply = *AlreadyInitialized* ]]']
  second: *db
  voter: *db
configs:
  key: {content: sharedbythemembers}
