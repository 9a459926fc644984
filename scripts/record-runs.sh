#!/usr/bin/env bash
# Records the runs that the tests in harness/tests/recorded judge. It needs root, Python 3, etcd and an idle machine. The cases
# known-* also need the systems of docs/evidence/known-bugs.md.
#
# Usage: scripts/record-runs.sh [CASE...]
#
# A case is named after its file in harness/tests/recorded/cases. Without arguments, all cases are recorded, except those
# whose file has a comment that starts with "Irreplaceable:".
#   DEPBENCH  the program that records, instead of a build of this checkout
#   JOBS      how many cases run side by side (default: 4)
#
# Record a case again when its experiment or the format of the records has changed, and never because its verdict is wrong.
set -euo pipefail

root=$(realpath "$(dirname "$0")/..")
recorded=$root/harness/tests/recorded
work=$(mktemp -d)
trap 'wait; rm -rf "$work"' EXIT

# The checkout, the program, the state and the home get neutral paths. Measurements contain no paths, so they stay as they are.
hide_paths() {
    python3 - "$1" "$work" /scratch "$root" /checkout "$DEPBENCH_STATE_DIR" /var/lib/depbench "$HOME/" /home/recorder/ <<'PYTHON'
import pathlib, sys
for file in filter(pathlib.Path.is_file, pathlib.Path(sys.argv[1]).rglob("*")):
    content = file.read_bytes()
    for path, name in zip(sys.argv[2::2], sys.argv[3::2]):
        content = content.replace(path.encode(), name.encode())
    file.write_bytes(content)
PYTHON
}

# `explain` writes its measurements and its conclusions into one file, of which only the measurements are kept.
drop_conclusions() {
    python3 - "$1" <<'PYTHON'
import json, pathlib, sys
folder = pathlib.Path(sys.argv[1])
[system] = json.loads((folder / "explanation.json").read_text())["systems"]
del system["durability_check"], system["suspicions"]
for request in system["requests"]:
    for component in request["components"].values():
        del component["quorums"], component["unknown"]
(folder / "delays.json").write_text(json.dumps(system, indent=1))
PYTHON
}

record() {
    local name=$1 out=$work/$1 status=0 command file raw=()
    case $name in
        audit-*) command=(audit --only "backlog,follower-packets-late") ;;
        explain-*) command=(explain --delay 100ms --within 4m) ;;
        guard-with-bug) command=(run --set targets.store.env.ACKS=2) ;;
        known-etcd-slow-follower) command=(run --set 'measure={until: decided, longest: 3m}') ;;
        *) command=(run) ;;
    esac
    # The namespace keeps the name of this machine out of the records.
    unshare --uts sh -c 'hostname recorder && exec "$@"' sh \
        "$work/depbench" "${command[@]}" "$(realpath "$recorded/cases/$name.yaml")" --out "$out" > "$out.log" 2>&1 || status=$?
    # The exit codes up to 2 are verdicts.
    if ((status > 2)) || [[ ! -d $out ]]; then
        cat "$out.log" >&2
        return 1
    fi
    [[ $name != explain-* ]] || drop_conclusions "$out"
    hide_paths "$out"
    for file in {,run/}{experiment.yaml,environment.json,trials,searches} plan.json delays.json; do
        [[ ! -e $out/$file ]] || raw+=("$file")
    done
    tar --create --gzip --file "$out.tar.gz" --directory "$out" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner \
        --exclude=logs --exclude=waits.dot "${raw[@]}"
    cp "$out.tar.gz" "$recorded/runs/"
    echo "$name: recorded, with exit code $status"
}

names=("$@")
if ((${#names[@]} == 0)); then
    mapfile -t names < <(cd "$recorded/cases" && grep -L '^# Irreplaceable:' -- *.yaml | sed 's/.yaml$//')
fi
if [[ -z ${DEPBENCH:-} ]]; then
    # With a test among the targets, Cargo reuses what it has compiled for the tests.
    DEPBENCH=$(cd "$root" && cargo build --workspace --bin depbench --test recorded --message-format=json-render-diagnostics |
        sed -n 's/.*"executable":"\([^"]*\/depbench\)".*/\1/p')
fi
cp "$DEPBENCH" "$work/depbench"
export DEPBENCH_STATE_DIR=${DEPBENCH_STATE_DIR:-/var/lib/depbench}

# The stores with planted flaws use all the CPU time that they get, and the others here judge ratios. The rest mostly sleep.
runs_alone() { [[ $1 =~ ^(flaw-|figure-|guard|known-etcd-slow|busy-generator|mild-quota) ]]; }
for name in "${names[@]}"; do
    runs_alone "$name" || continue
    record "$name" &
    wait
done
for name in "${names[@]}"; do
    ! runs_alone "$name" || continue
    while (($(jobs -pr | wc -l) >= ${JOBS:-4})); do
        wait -n || true
    done
    record "$name" &
done
wait

status=0
for name in "${names[@]}"; do
    if [[ ! -e $work/$name.tar.gz ]]; then
        echo "$name: not recorded" >&2
        status=1
    fi
done
exit $status
