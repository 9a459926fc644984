#!/bin/sh
# probe SERVICE: prints what a container sees, in lines of the form `PROBE SERVICE TOPIC: FACT`.
service=$1
say() { sed "s|^|PROBE $service $1: |"; }
describe() { stat -c '%n %F %a %u:%g %t,%T' "$@"; }
mounts() { cut -d ' ' -f 2-4 /proc/mounts | sed -E 's/,(relatime|inode64)//g'; }
recent='interrupts|thermal_throttle|powercap'

# This shell may be the first process itself, so it must not look from within a pipeline, whose pipe it holds for a moment.
open=
for descriptor in 3 4 5 6 7 8 9; do [ ! -L "/proc/1/fd/$descriptor" ] || open="$open $descriptor"; done
echo "$(readlink /proc/1/fd/0)$open" | say descriptors
stat -L -c %F /proc/1/fd/1 | say output
{ id; umask; pwd; grep -E '^(Sig(Blk|Ign)|NoNewPrivs|Seccomp):' /proc/self/status; } | say process
tr '\0' '\n' </proc/1/environ | grep -v ^HOSTNAME= | say environment
grep ^Cap /proc/self/status | while read -r name mask; do
    echo "$name $((0x$mask & ~(1 << 27)))" | say capabilities
    echo "$name $((0x$mask >> 27 & 1))" | say mknod
done
grep 'open files' /proc/self/limits | say ulimits
say default-ulimits </proc/self/limits

# Versions of Docker disagree on the second list: name_to_handle_at, process_vm_* and pkey_*.
case $(uname -m) in
x86_64) agreed='0-302 304-309 312-328 332-334' disputed='303-303 310-311 329-331' ;;
*) agreed='0-243 260-263 265-269 272-287 291-294' disputed='264-264 270-271 288-290' ;;
esac
ranges() { for range in $1; do calls "${range%-*}" "${range#*-}"; done; }
ranges "$agreed 424-424 428-449" | say calls
for call in 'clone 0x10000000' 'clone 17' 'socket 2' 'personality 8' 'personality 0x40000'; do
    echo "$call $(calls "${call% *}" "${call% *}" "${call#* }")"
done | say calls
{ ranges "$disputed 425-427"; calls socket socket 38; calls socket socket 40; mounts | grep -E "$recent"; } | say docker-versions
calls 450 470 | say recent-calls

{ describe /dev /dev/* /dev/pts/ptmx; mounts | grep ^/dev; script -qc 'echo a terminal works' /dev/null | tr -d '\r'; } 2>&1 | say dev
mounts | grep -E '^/(proc|sys)' | grep -vE "cgroup|$recent" | cut -d , -f 1 | say masks
mounts | grep ' cgroup' | grep -v unified | cut -d , -f 1 | say cgroups
say cgroup-paths </proc/self/cgroup
cat /sys/fs/cgroup/cpu.max /sys/fs/cgroup/cpu/cpu.cfs_quota_us 2>/dev/null | say cpu-quota
cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null | say memory-limit

printf '%s\n' /sys/class/net/* | say links
(cd /proc/sys && grep . net/ipv4/ping_group_range net/ipv4/ip_unprivileged_port_start net/core/somaxconn kernel/domainname) | say sysctls
say ipv6 </proc/sys/net/ipv6/conf/all/disable_ipv6
uname -n | say host-name
say name-server </etc/resolv.conf
ip route | say routes
member=$(getent ahostsv4 member | sed 's/ .*//; q')
ip route show match "$member" scope link | grep -c eth0 | say subnet

mounts | grep -E '^/mnt/[a-z]* tmpfs' | say tmpfs
for path in / /.dockerenv /tmp /etc/hosts /mnt/* /mnt/*/* /run/secrets/*; do
    [ ! -e "$path" ] || echo "$(describe "$path") $([ -w "$path" ] && echo writable) $(grep -s -m 1 ^db "$path")"
done | say files
stat -c %h /mnt/filled/first | say hard-links
echo complete | say end
