name: rough-stretch
cluster: {local: {servers: 1, machine: {link_latency: 5ms}}}
targets:
  - command:
      name: redis-rough-stretch
      driver: redis
      port: 6379
      durability: memory
      files:
        start.sh: |
          #!/bin/sh
          (
            until [ "$(redis-cli -h {address} dbsize 2>/dev/null)" -ge 50 ] 2>/dev/null; do sleep 0.1; done
            sleep 4.1
            redis-cli -h {address} -r 5 -i 0.85 debug sleep 0.15
            exec sleep 1000
          ) &
          exec redis-server --bind {address} --protected-mode no --save "" --enable-debug-command yes
      start: [sh, "{data}/start.sh"]
workload: {rate: 200/s}
faults: [{type: net.delay=30ms, on: leader}]
expect: [p95 <= 2x]
