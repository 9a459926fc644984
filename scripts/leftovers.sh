#!/usr/bin/env bash
# Prints, one per line, everything on this machine that tests with TMPDIR=$1 could have left: run it before and after them, and
# compare. Of processes and files only theirs count, of all else what does not belong to a run that is alive.
set -u
PATH="$PATH:/usr/sbin:/sbin"
grep -lszxF "TMPDIR=$1" /proc/[0-9]*/environ 2>/dev/null | cut -d/ -f3 | while read -r pid; do
    printf 'process %s %s\n' "$pid" "$(tr '\0' ' ' <"/proc/$pid/cmdline" 2>/dev/null | cut -c1-120)"
done
find "$1" -mindepth 1 -maxdepth 1 \( -name 'db*' -o -name 'depbench*' \) | sed 's/^/file /'
live=$(cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' | grep -oE '"run":"[^"]+' | cut -d'"' -f4 | sort -u)
{
    find /sys/fs/cgroup -maxdepth 4 -type d -name 'depbench*' 2>/dev/null | sed 's/^/cgroup /'
    losetup --list --noheadings --output NAME,BACK-FILE 2>/dev/null | grep depbench | sed 's/^/loop /'
    grep -h depbench /sys/block/dm-*/dm/name 2>/dev/null | sed 's/^/device /'
    awk '$1 ~ /^\/dev\/loop/ { print "swap " $1 }' /proc/swaps
    ip -o link 2>/dev/null | sed -nE 's/^[0-9]+: (db-[^:@ ]*).*/link \1/p'
    ip netns list 2>/dev/null | grep -oE '^db[tk][0-9]+[^ ]*' | sed 's/^/netns /'
    grep depbench /proc/self/mounts | cut -d' ' -f1,2 | sed 's/^/mount /'
    tc qdisc show 2>/dev/null | grep -i depbench | sed 's/^/qdisc /'
    iptables-save 2>/dev/null | grep DEPBENCH | sed 's/^/iptables /'
    { docker ps --all --format '{{.Image}} {{.Labels}}' && docker volume ls --quiet && docker images --format '{{.Repository}}'; } 2>/dev/null |
        grep depbench- | sed 's/^/docker /'
    find /dev/shm -mindepth 1 -maxdepth 1 -name 'depbench-*' | sed 's/^/memory /'
    find /var/lib/depbench -type f ! -name gate 2>/dev/null | sed 's/^/state /'
} | grep -vF "${live:-no run is alive}"
exit 0
