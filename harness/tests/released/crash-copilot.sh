#!/usr/bin/env bash
# Makes copilot-crashed.tar.gz: the data of the first release after a later release has run on it and was killed three times.
# Its logs then have what that release writes when a pilot restarts. The one beside this script is of commit 44e8c45.
#   crash-copilot.sh PROGRAM
# It takes ten seconds, and uses ports 27101 to 27203 of this machine.
set -euo pipefail
program=$(realpath "$1")
here=$(realpath "$(dirname "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
tar -xzf "$here/0.1.0-8f1b0fe/copilot.tar.gz"

members=()
for id in 1 2 3; do
    members+=("--member=$id=127.0.0.1:2710$id,127.0.0.1:2720$id")
done
# The last life is too short for new views, so that its placeholders stay undecided.
for seconds in 4 4 0.7; do
    for id in 1 2 3; do
        timeout --foreground -s KILL "$seconds" "$program" serve copilot --id "$id" --data "replica-$((id - 1))" "${members[@]}" &
    done
    wait
done
tar -czf "$here/copilot-crashed.tar.gz" replica-*
