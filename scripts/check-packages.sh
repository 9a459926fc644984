#!/usr/bin/env bash
# Unpacks what scripts/package.sh built, and asks each program a question outside the checkout. It installs nothing.
#   scripts/check-packages.sh VERSION
set -euo pipefail
version=${1:?Usage: scripts/check-packages.sh VERSION}
cd "$(dirname "$0")/../dist"
name=depbench-$version-$(uname -m)
[ -f "$name.sha256" ] || { echo "There are no packages of version $version in dist." >&2 && exit 1; }
sha256sum --check "$name.sha256"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar -xzf "$name.tar.gz" -C "$work"
dpkg-deb --extract "depbench_${version}_$(dpkg --print-architecture).deb" "$work"
for tree in "$name" usr; do
    cd "$work/$tree"
    headers=$(readelf --program-headers bin/depbench)
    [[ $headers != *INTERP* ]] || { echo "The program in $tree is not linked statically." >&2 && exit 1; }
    bin/depbench plan share/doc/depbench/experiments/quickstart.yaml >/dev/null
    bin/depbench run --target depfast-raft --fault process.pause --rate 100/s --for 5s --trials 1 --expect linearizable
done
