#!/usr/bin/env bash
# Runs the tests, and ends with the counts of passed, failed and not run. CONTRIBUTING.md describes the groups.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/test/groups.sh
source scripts/test/install.sh

usage() {
    cat <<END
Usage:
  scripts/test.sh              Runs the group quick, which needs only Rust and a C compiler.
  scripts/test.sh --all        Installs what the tests need, and runs every group. Many tests need root.
  scripts/test.sh --rest       Does the same for every group except quick.
  scripts/test.sh GROUP...     Does the same for some of these groups: ${all_groups[*]}.
  scripts/test.sh --install    Only installs what the tests need.
  scripts/test.sh ARGUMENT...  Passes the arguments to cargo nextest run, as in: --test recorded
END
}

outcomes=$(mktemp)
background=
trap '[ -z "$background" ] || { kill "$background" 2>/dev/null || true; wait; }; rm -f "$outcomes"' EXIT
# nextest handles these signals and exits normally, so the next profile would start otherwise.
trap 'exit 130' INT
trap 'exit 143' TERM

# `cargo nextest` could prefer an outdated copy in Cargo's own folder.
nextest() { cargo-nextest nextest "$@"; }

record() { printf '%s\t%s\t%s\n' "$@" >>"$outcomes"; } # outcome, test, reason

record_profile() { # profile, nextest's exit code
    local report=target/nextest/$1/junit.xml
    # Without a report the build or the arguments were wrong, and nextest has said so.
    [ -e "$report" ] || exit $(($2 ? $2 : 1))
    awk -f scripts/test/junit.awk "$report" >>"$outcomes"
    [ "$2" = 0 ] || grep -q ^failed "$outcomes" || record failed nextest "it exited with $2"
}

run_profile() { # profile, nextest's arguments
    local status=0
    rm -f "target/nextest/$1/junit.xml"
    nextest run --locked --profile "$@" || status=$?
    record_profile "$1" $status
}

# These tests get only the CPU time that the others leave while they wait.
start_background() { # nextest's arguments
    rm -f target/nextest/background/junit.xml
    exec_when_idle cargo-nextest nextest run --locked --profile background --show-progress none "$@" &
    background=$!
}

finish_background() {
    local status=0
    [ -n "$background" ] || return 0
    wait "$background" || status=$?
    background=
    record_profile background $status
}

# nextest cannot run documentation tests.
run_doc_tests() {
    local output status=0
    echo "Running the documentation tests."
    output=$(cargo test --workspace --locked --doc --no-fail-fast -- --color never 2>&1) || status=$?
    sed -nE 's/^test (.*) \.\.\. ok$/passed\t\1/p; s/^test (.*) \.\.\. FAILED$/failed\t\1/p; s/^test (.*) \.\.\. ignored.*/ignored\t\1/p' \
        <<<"$output" >>"$outcomes"
    [ $status = 0 ] && return
    echo "$output"
    grep -q 'FAILED$' <<<"$output" || record failed "documentation tests" "cargo exited with $status"
}

list() { nextest list --workspace --tests --locked --cargo-quiet --color never --message-format oneline "$@"; }

record_not_run() { # the filterset of the selected tests
    local test reason reasons
    list -E "not ($1)" | sed 's/^/unselected\t/' >>"$outcomes"
    # nextest does not report why a test is ignored.
    reasons=$(grep -rhA1 --include='*.rs' --exclude-dir=target '#\[ignore = ' .)
    list --run-ignored only | while read -r test; do
        reason=$(grep -B1 "fn ${test##*[: ]}(" <<<"$reasons" | sed -n '1s/.*ignore = "\(.*\)"]/\1/p' || true)
        [[ $reason = "not a test"* ]] || record ignored "$test" "$reason"
    done
}

run_groups() {
    local profile group together selection
    install_for "$@"
    # The tests of the faults start these two examples. Clippy checks the others.
    compile cargo build --workspace --locked --tests --example fault_agent --example fault_helper
    record_not_run "$(filter_of "$@")"
    # Otherwise the kernel writes what was installed and compiled while the tests' servers wait for the disk.
    sync
    for profile in quick background overlapped light lengthy quiet; do
        [[ $profile != lengthy && $profile != quiet ]] || finish_background
        together=()
        for group; do
            [ "${group_profile[$group]}" != "$profile" ] || together+=("$group")
        done
        [ "${#together[@]}" -gt 0 ] || continue
        printf '\nRunning %s.\n' "${together[*]}"
        selection=(--workspace --tests --cargo-quiet -E "$(filter_of "${together[@]}")")
        case $profile in
        quick)
            # Two more tests than CPUs keep all of them busy while some tests wait. nextest's own file cannot say that.
            run_profile quick --test-threads "$(($(nproc) + 2))" "${selection[@]}"
            run_doc_tests
            ;;
        overlapped)
            # A cluster needs up to half of a slow CPU. More of them starve each other, which makes their faults late.
            run_profile overlapped --test-threads "$((2 * $(nproc)))" "${selection[@]}"
            ;;
        background) start_background "${selection[@]}" ;;
        *) run_profile "$profile" "${selection[@]}" ;;
        esac
    done
}

are_groups() {
    local word
    for word; do
        [[ " ${all_groups[*]} " = *" $word "* ]] || return 1
    done
}

case "$*" in
-h | --help) usage && exit ;;
"") set -- quick ;;
--all) set -- "${all_groups[@]}" ;;
--rest) set -- "${all_groups[@]:0:${#all_groups[@]}-1}" ;;
esac
has cargo || { echo "The tests need Rust, but cargo is not on the PATH." >&2 && exit 1; }
install_nextest
# A version manager's wrapper can take ten times as long to start as Python itself, which the tests start hundreds of times.
if [[ $(command -v python3) = */shims/* ]]; then
    interpreters=$(dirname "$(python3 -c 'import sys; print(sys.executable)')")
    # A folder such as /usr/bin keeps its place, or it would hide other programs.
    [[ :$PATH: = *":$interpreters:"* ]] || PATH=$interpreters:$PATH
fi
# A part of the workspace needs fewer features of the libraries, so Cargo would compile everything again for it.
scope=(--workspace)
[[ ! " $*" =~ \ (-p|--package|--workspace) ]] || scope=()
if [ "$*" = --install ]; then
    install_for "${all_groups[@]}"
    exit
elif are_groups "$@"; then
    run_groups "$@"
elif [[ $* =~ --no-?capture|--no-run ]]; then
    # Without the tests' output, the summary would count skipped tests as passed.
    nextest run --locked "${scope[@]}" "$@"
    exit
else
    run_profile default "${scope[@]}" "$@"
fi
awk -f scripts/test/summary.awk "$outcomes"
