#!/usr/bin/env bash
# Runs a command beside a job that takes a CPU and the disk now and then, as on a laptop or a shared CI runner:
#   scripts/noisy-neighbour.sh depbench bench aa --rounds 20
# After each pause of 5 to 15 s the job computes and writes for 2 to 6 s. It writes to a file of 128 MiB in $NOISE_DIR, by default
# /var/tmp, which should be on the disk of depbench's state directory.
set -euo pipefail
[ $# -gt 0 ] || { echo "usage: $0 COMMAND [ARGUMENT...]" >&2; exit 3; }

file=$(mktemp "${NOISE_DIR:-/var/tmp}/noisy-neighbour-XXXXXX")
noise() {
    local end
    # Otherwise a burst would go on after the command has ended, and disturb whatever runs next.
    trap 'jobs -p | xargs -r kill 2>/dev/null; exit' TERM
    # It also ends if this script is killed outright.
    while sleep $((5 + RANDOM % 11)) && kill -0 $$ 2>/dev/null; do
        end=$((SECONDS + 2 + RANDOM % 5))
        timeout $((end - SECONDS)) sha256sum /dev/zero &
        while ((SECONDS < end)); do
            dd if=/dev/zero of="$file" bs=4M count=32 oflag=direct,dsync conv=notrunc,nocreat status=none
        done
        wait || true
    done
    rm -f "$file"
}
noise &
trap 'kill $! 2>/dev/null; rm -f "$file"' EXIT
"$@"
