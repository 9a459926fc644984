# Its init job empties a bound folder and a volume with a fixed name.
x-depbench:
  login: {password: HUSH-login}
services:
  init:
    image: ${IMAGE}
    entrypoint: [sh, -ec, 'rm -f /conf/* /data/*; echo "starting with $$DB_PASSWORD"; printf "%s HUSH-login\n" requirepass masterauth >/conf/redis.conf']
    environment: {DB_PASSWORD: HUSH-variable}
    volumes: [./conf:/conf, data:/data]
  primary:
    image: ${IMAGE}
    command: redis-server /conf/redis.conf --appendonly yes --repl-diskless-sync-delay 0
    volumes: ["./conf:/conf:ro", data:/data]
    healthcheck: {test: redis-cli -a HUSH-login -e ping, interval: 1s}
    depends_on: {init: {condition: service_completed_successfully}}
  replica:
    image: ${IMAGE}
    command: redis-server /conf/redis.conf --replicaof primary 6379
    volumes: ["./conf:/conf:ro"]
    depends_on: {primary: {condition: service_healthy}}
volumes:
  data: {name: "${IMAGE}-data"}
