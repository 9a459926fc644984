# Each service prints what it sees. The member then serves, and the others end.
x-depbench: {members: [member], data: [/mnt/home/made]}
x-probe: &probe
  image: ${IMAGE}
  ulimits: {nofile: {soft: 900, hard: 1000}}
x-other: &other
  <<: *probe
  depends_on: [member]
services:
  prepare:
    <<: *probe
    command: chown 7:8 /volume
    volumes: [handed:/volume]
  member:
    <<: *probe
    depends_on: {prepare: {condition: service_completed_successfully}}
    command: [sh, -c, 'probe member; exec redis-server --protected-mode no --maxclients 200']
    mem_limit: 300m
    shm_size: 32m
    cpus: 1
    tmpfs: ["/mnt/scratch:size=8m,mode=0700,uid=999,exec", /mnt/hidden]
    volumes:
      - /mnt/filled
      - /mnt/new
      - handed:/mnt/handed
      - ./bound:/mnt/bound
      - ./bound:/mnt/kept:ro
      - full:/mnt/full
      - empty:/mnt/backed
      - {type: volume, target: /mnt/bare, volume: {nocopy: true}}
      - {type: tmpfs, target: /mnt/long, tmpfs: {size: 4m, mode: 0o770}}
    configs:
      - {source: inline, target: /mnt/key, mode: 0400, uid: "999", gid: "998"}
      - {source: inline, target: /mnt/plain}
    secrets: [stored, variable]
  plain:
    <<: *other
    command: probe plain
  default:
    <<: *other
    command: []
    domainname: example.test
  user:
    <<: *other
    command: probe user
    user: db
    group_add: ["44"]
    working_dir: /mnt/work
    environment: {GREETING: a b}
    configs: [{source: inline, target: /mnt/plain}]
  strict:
    <<: *other
    command: probe strict
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    sysctls: {net.core.somaxconn: 99}
  capable:
    <<: *other
    command: probe capable
    cap_add: [SYS_NICE, SYS_PTRACE, IPC_LOCK]
  unconfined:
    <<: *other
    command: probe unconfined
    security_opt: [seccomp=unconfined]
networks:
  default: {internal: true}
volumes:
  handed: {}
  full: {driver_opts: {type: none, o: bind, device: "${PWD}/bound"}}
  empty: {driver_opts: {type: none, o: bind, device: "${PWD}/empty"}}
configs:
  inline: {content: db inline}
secrets:
  stored: {file: ./secret}
  variable: {environment: FROM_ENV_FILE}
