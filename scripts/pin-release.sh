#!/usr/bin/env bash
# Pins a release: builds a commit of this repository, runs it, and records what it offers in harness/tests/released/VERSION-COMMIT.
# The tests in harness/tests/clusters/released then hold every later version to that record.
#   sudo scripts/pin-release.sh COMMIT
# It needs jq, iproute2 and the ports 27101 to 27205, and takes about ten minutes after the build.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ $# != 1 ] || [ "$(id -u)" != 0 ] || ! command -v jq >/dev/null; then
    echo "Usage, as root and with jq installed: $0 COMMIT" >&2
    exit 2
fi
commit=$(git rev-parse --verify "$1^{commit}" | cut -c1-7)
released=$PWD/harness/tests/released
cache=${XDG_CACHE_HOME:-$HOME/.cache}/depbench-tests/pinned

# Leaves the source of a commit in CACHE/COMMIT/source, and its program in CACHE/COMMIT/depbench.
build() ( # cache, commit
    local folder=$1/$2 library
    [ ! -x "$folder/depbench" ] || return 0
    mkdir -p "$folder/source"
    # Fresh modification times keep Cargo from reusing the crates of another release, with which it shares the libraries.
    git archive "$2" | tar -xmf - -C "$folder/source"
    cd "$folder/source"
    # Optimising takes minutes, and pays only for the libraries that draw PNG files and compute checksums.
    sed -i '/^\[profile/,$d' Cargo.toml
    {
        printf '[profile.dev]\ndebug = false\ndebug-assertions = false\nincremental = false\n[profile.dev.package]\n'
        for library in png tiny-skia fdeflate miniz_oxide simd-adler32 adler2 crc32fast; do
            echo "$library.opt-level = 2"
        done
    } >>Cargo.toml
    cargo build --locked --target-dir "$1/target" -p depbench
    cp "$1"/target/*/debug/depbench "$folder"
)

# Replaces a folder by an archive of its content. Logs are mostly zeros, which cost neither space nor time as holes.
pack() { # folder
    find "$1" -type f -size +1M -exec fallocate --dig-holes {} \;
    tar --sparse --sort=name --owner=0 --group=0 --numeric-owner --mtime=2026-01-01 -cf - -C "$1" . | gzip -9n >"$1.tar.gz"
    rm -r "$1"
}

build "$cache" "$commit"

# The program gets its own state directory, so that it leaves the runs of others alone.
work=$(mktemp -d)
trap 'echo "Nothing was pinned. The files so far are in $work." >&2' EXIT
export DEPBENCH_STATE_DIR=$work/state
mkdir "$work/bin" "$work/record"
cp "$cache/$commit/depbench" "$work/bin"
PATH=$work/bin:$PATH
name=$(depbench --version | cut -d' ' -f2)-$commit
cd "$work/record"

"$released/describe.sh" "$cache/$commit/source"
# The descriptions are most of the schema, and promise nothing.
jq --tab 'del(.. | objects | .description | strings)' experiments/depbench.schema.json >schema.json
rm experiments/depbench.schema.json
mkdir examples
mv ansible experiments examples
"$released/serve.sh"
mkdir groups
for group in raft-{killed,changed,rebuilt} copilot-{killed,replaced,rebuilt}; do
    (cd groups && "$released/group.sh" "$group")
done
"$released/measure.sh"
"$released/exit-codes.sh"

# Of pictures and pages, only the names are kept.
find results -type f \( -name '*.svg' -o -name '*.png' -o -name '*.pdf' -o -name '*.html' \) -exec truncate -s 0 {} +
find results examples -type f -exec sed -i -E \
    -e "s|$work/state|/var/lib/depbench|g; s|$work/bin|/usr/bin|g; s|$work/record|/srv|g" \
    -e 's/("host": ?")[^"]*/\1host/g' {} +
if grep -rIlwF -e "$work" -e "$cache" -e "$(uname -n)" results raft copilot groups; then
    echo "These files name this machine or its folders." >&2
    exit 1
fi
for folder in examples results raft copilot groups/*; do
    pack "$folder"
done

rm -rf "${released:?}/$name"
cp -r . "$released/$name"
trap 'rm -rf "$work"' EXIT
echo "Pinned $released/$name."
