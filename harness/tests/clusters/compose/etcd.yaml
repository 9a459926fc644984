# Its image has no shell. One member is read-only and without root, one has a fixed address, and one keeps its data in no volume.
x-env: &env
  ETCD_DATA_DIR: /data/etcd
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_INITIAL_CLUSTER: a=http://first:2380,b=http://172.28.5.2:2380,c=http://etcd3:2380
services:
  etcd1:
    image: ${IMAGE}
    hostname: first
    user: db
    read_only: true
    cap_drop: [ALL]
    volumes: [one:/data]
    environment: {<<: *env, ETCD_NAME: a, ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://first:2380", ETCD_ADVERTISE_CLIENT_URLS: "http://first:2379"}
  etcd2:
    image: ${IMAGE}
    networks: {default: {ipv4_address: 172.28.5.2}}
    volumes: [./two:/data]
    environment: {<<: *env, ETCD_NAME: b, ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://172.28.5.2:2380", ETCD_ADVERTISE_CLIENT_URLS: "http://etcd2:2379"}
  etcd3:
    image: ${IMAGE}
    restart: always
    environment: {<<: *env, ETCD_NAME: c, ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd3:2380", ETCD_ADVERTISE_CLIENT_URLS: "http://etcd3:2379"}
  proxy:
    image: ${IMAGE}
    command: etcd gateway start --listen-addr=0.0.0.0:2379 --endpoints=etcd1:2379,etcd2:2379,etcd3:2379
    ports: ["127.0.0.1:2379:2379"]
    depends_on: [etcd1]
networks:
  default: {ipam: {config: [{subnet: 172.28.5.0/24}]}}
volumes:
  one:
