# Checks the delay line and the launcher of containers on a kernel with netem and cgroup v2; sourced by realkernel.sh.
# shellcheck shell=bash disable=SC2154

upload() { # file, path on n1
    on n1 "install -D /dev/stdin $2" <"$1"
}

network() {
    build uml
    up 1 ''
    # The tests look for their helper where Cargo puts it.
    upload "$program" /opt/deps/tests
    upload "$(dirname "$program")/../examples/fault_helper" /opt/examples/fault_helper
    on n1 '/opt/deps/tests net_agreement:: --ignored --nocapture --test-threads=1' || fail 'the delay line differs from netem'
}

compose() {
    local project=$here/../harness/tests/clusters/compose
    build uml
    memory=2G up 1 ''
    upload "$program" /usr/local/bin/depbench
    upload "$(type -P docker-compose)" /usr/local/bin/docker-compose
    upload "$project/image.sh" /opt/image.sh
    upload "$project/etcd.yaml" /opt/compose.yaml
    on n1 'bash -es' <<'END' || fail 'the project did not run within its memory limit'
cd /opt
systemd-run --quiet --property=Type=notify --property=Delegate=yes dockerd --bridge=none --iptables=false --storage-driver=vfs
export IMAGE=etcd COMPOSE_PROJECT_NAME=etcd
bash image.sh etcd "$IMAGE"
{
    echo 'x-depbench: {start_within: 5m}'
    echo 'services:'
    printf '  etcd%s: {mem_limit: 300m, environment: {ETCD_ELECTION_TIMEOUT: 5000, ETCD_HEARTBEAT_INTERVAL: 500}}\n' 1 2 3
} >compose.override.yaml
# This leaves the machine's slow disk to the servers.
out=/dev/shm/out
depbench run compose.yaml --out "$out" --rate 10 --clients 4 --fault net.delay=40ms --on follower --set cluster.local.budget=none \
    --set cluster.local.disk=shared --set phases.baseline=6s --set phases.fault=40s --trials 1 </dev/null &
until grep -qs fault-effective "$out"/trials/*/1/events.csv; do
    kill -0 $!
    sleep 1
done
limited=$(for pid in $(pgrep -x etcd); do cat "/proc/$pid/root/sys/fs/cgroup/memory.max"; done | grep -cx 314572800)
wait $!
echo "$limited members found their limit in memory.max."
[ "$limited" = 3 ]
END
    clean 'after the project'
}
