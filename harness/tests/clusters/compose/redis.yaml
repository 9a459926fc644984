# Its init job empties a bound folder and a volume with a fixed name, and makes the certificate.
x-depbench:
  login: {password: HUSH-login}
  tls: {ca: /conf/cert.pem}
services:
  init:
    image: ${IMAGE}
    entrypoint: [sh, -ec]
    command:
      - |
        rm -f /conf/* /data/*
        echo "starting with $$DB_PASSWORD"
        openssl req -x509 -config /dev/null -newkey ed25519 -nodes -subj /CN=db -addext subjectAltName=DNS:primary,DNS:replica \
          -keyout /conf/key.pem -out /conf/cert.pem
        chown db /conf/key.pem
        printf '%s %s\n' requirepass HUSH-login masterauth HUSH-login port 0 tls-port 6379 tls-replication yes tls-auth-clients no \
          tls-key-file /conf/key.pem tls-cert-file /conf/cert.pem tls-ca-cert-file /conf/cert.pem >/conf/redis.conf
    environment: {DB_PASSWORD: HUSH-variable}
    volumes: [./conf:/conf, data:/data]
  primary:
    image: ${IMAGE}
    command: redis-server /conf/redis.conf --appendonly yes --repl-diskless-sync-delay 0
    volumes: ["./conf:/conf:ro", data:/data]
    healthcheck: {test: redis-cli --tls --cacert /conf/cert.pem -a HUSH-login -e ping, interval: 1s}
    depends_on: {init: {condition: service_completed_successfully}}
  replica:
    image: ${IMAGE}
    command: redis-server /conf/redis.conf --replicaof primary 6379
    volumes: ["./conf:/conf:ro"]
    depends_on: {primary: {condition: service_healthy}}
volumes:
  data: {name: "${IMAGE}-data"}
