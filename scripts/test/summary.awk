# Lists the tests that did not simply pass, prints the counts, and exits with 1 if a test failed.
#
# It runs in the root of the repository. Each line of the input has an outcome, a test and perhaps a reason, separated by tabs. A test may have several lines.

function add(section) {
    lists[section] = lists[section] "  " $2 ($3 == "" ? "" : ": " $3) "\n"
}

function show(section, title) {
    if (lists[section] != "") printf "\n%s:\n%s", title, lists[section]
}

function is_kernel_gap(reason,    gap) {
    for (gap in gaps) if (index(reason, gap)) return 1
    return 0
}

BEGIN {
    FS = "\t"
    while ((getline gap <"scripts/test/kernel-gaps.txt") > 0) if (gap ~ /^[^#]/) gaps[gap]
}
seen[$0]++ && $1 != "repeated" { next }
$1 == "skipped" && ENVIRON["DEPBENCH_TEST_ALL"] == "1" && !is_kernel_gap($3) {
    $1 = "failed"
    $3 = "it must run because of DEPBENCH_TEST_ALL=1, but was skipped: " $3
}
$1 != "passed" && $1 != "unselected" { add($1) }
$1 == "repeated" { repeated++ }
$1 != "repeated" && $1 != "kept" && outcomes[$2] != "failed" { outcomes[$2] = $1 }

END {
    for (test in outcomes) count[outcomes[test]]++
    show("repeated", "Runs that were repeated because of the machine")
    show("ignored", "Not run, because they run only on request")
    show("skipped", "Not run, or only in part, because this machine lacks something")
    if (count["unselected"]) printf "\nNot run: %d tests of other groups. `scripts/test.sh --all` includes them.\n", count["unselected"]
    show("kept", "The files of failed runs")
    show("failed", "Failed")
    printf "\n%d passed, %d failed, %d not run, %d repeated\n", count["passed"], count["failed"],
        count["ignored"] + count["skipped"] + count["unselected"], repeated
    exit (count["failed"] > 0)
}
