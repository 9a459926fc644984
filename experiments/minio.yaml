# yaml-language-server: $schema=depbench.schema.json
#
# MinIO has no leader, so all members have the same role. The example requires minio and curl, and was tested with the
# release of 2025-01-20. The HTTP driver cannot sign requests, so the bucket is public. Keep it on a private network.
#
# A write needs three of the four drives, but waits for every drive that is online. A slow member is therefore worse than a
# dead one, and this run is meant to fail. On a busy machine, give `depbench explain` more time with `--within 8m`.

name: minio
description: MinIO with four equal members, one of which is slow or dead.

cluster: {local: {servers: 4, clients: 1}}

targets:
  - command:
      name: minio
      driver: http
      http:
        write: {method: PUT, path: "/bench/{key}", body: "{value}"}
        read: {method: GET, path: "/bench/{key}"}
      port: 9000
      user: nobody
      durability: fsync
      reads: quorum
      env:
        HOME: "{data}"
        MINIO_ROOT_USER: bench
        MINIO_ROOT_PASSWORD: only-for-tests
        MINIO_BROWSER: "off"
        # These two keep MinIO from contacting its makers.
        MINIO_UPDATE: "off"
        MINIO_CALLHOME_ENABLE: "off"
        # This allows a drive on the root file system.
        MINIO_CI_CD: "1"
      lists:
        drives: {each: "http://{address}:{port}{data}/drive"}
      files:
        public.json: |
          {"Version": "2012-10-17",
           "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:*",
                          "Resource": ["arn:aws:s3:::bench", "arn:aws:s3:::bench/*"]}]}
        bucket.sh: |
          #!/bin/sh
          set -e
          put() {
            curl -fsS -X PUT --noproxy '*' --retry 20 --retry-delay 1 --aws-sigv4 aws:amz:us-east-1:s3 \
              -u "$MINIO_ROOT_USER:$MINIO_ROOT_PASSWORD" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"
          }
          put "http://{address}:{port}/bench"
          put "http://{address}:{port}/bench?policy=" --data-binary "@{data}/public.json"
      start: [minio, server, --address, "{address}:{port}", "{drives}"]
      ready: {http: "http://{address}:{port}/minio/health/cluster", status: 200}
      form: ["{data}/bucket.sh"]
      role: {text: peer}
      # A member may be taken down for maintenance only if it sees all the others.
      group: {http: "http://{address}:{port}/minio/health/cluster?maintenance=true", status: 200}
      version: [minio, --version]

workload: {clients: 4, think: 80ms, write: 50%, keys: {uniform: {count: 200}}}
phases: {warmup: 3s, baseline: 7s, fault: 10s}
faults:
  - {name: slow, type: {net.delay: {delay: 400ms}}, on: {role: peer, clients: exempt}}
expect:
  - never: worse-than-dead
