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
  scripts/test.sh ARGUMENT...  Passes the arguments to cargo nextest run, as in: -p depfast-raft --test integration simulation::random
END
}

outcomes=$(mktemp)
trap 'rm -f "$outcomes"' EXIT
# nextest handles these signals and exits normally, so the next profile would start otherwise.
trap 'exit 130' INT
trap 'exit 143' TERM

# `cargo nextest` could prefer an outdated copy in Cargo's own folder.
nextest() { cargo-nextest nextest "$@"; }

record() { printf '%s\t%s\t%s\n' "$@" >>"$outcomes"; } # outcome, test, reason

run_profile() { # profile, nextest's arguments
    local report=target/nextest/$1/junit.xml status=0
    rm -f "$report"
    nextest run --locked --profile "$@" || status=$?
    # Without a report the build or the arguments were wrong, and nextest has said so.
    [ -e "$report" ] || exit $((status ? status : 1))
    awk -f scripts/test/junit.awk "$report" >>"$outcomes"
    [ $status = 0 ] || grep -q ^failed "$outcomes" || record failed nextest "it exited with $status"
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

list() { nextest list --workspace --locked --cargo-quiet --color never --message-format oneline "$@"; }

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
    local profile group together
    install_for "$@"
    cargo test --workspace --locked --no-run
    record_not_run "$(filter_of "$@")"
    # Otherwise the kernel writes what was installed and compiled while the tests' servers wait for the disk.
    sync
    for profile in "${all_profiles[@]}"; do
        together=()
        for group; do
            [ "${group_profile[$group]}" != "$profile" ] || together+=("$group")
        done
        [ "${#together[@]}" -gt 0 ] || continue
        printf '\nRunning %s.\n' "${together[*]}"
        run_profile "$profile" --workspace --cargo-quiet -E "$(filter_of "${together[@]}")"
        [ "$profile" != quick ] || run_doc_tests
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
if [ "$*" = --install ]; then
    install_for "${all_groups[@]}"
    exit
elif are_groups "$@"; then
    run_groups "$@"
elif [[ $* =~ --no-?capture|--no-run ]]; then
    # Without the tests' output, the summary would count skipped tests as passed.
    nextest run --locked "$@"
    exit
else
    run_profile default "$@"
fi
awk -f scripts/test/summary.awk "$outcomes"
