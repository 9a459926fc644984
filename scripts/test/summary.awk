# Lists the tests that did not simply pass, prints the counts, and exits with 1 if a test failed.
#
# Each line of the input has an outcome, a test and perhaps a reason, separated by tabs. A test may have several lines.

function add(section) {
    lists[section] = lists[section] "  " $2 ($3 == "" ? "" : ": " $3) "\n"
}

function show(section, title) {
    if (lists[section] != "") printf "\n%s:\n%s", title, lists[section]
}

BEGIN { FS = "\t" }
seen[$0]++ && $1 != "repeated" { next }
# Root and packages can be provided, so only the kernel excuses a skip where every test must run.
$1 == "skipped" && ENVIRON["DEPBENCH_TEST_ALL"] == "1" && $3 !~ /this kernel|the kernel refuses|cgroup version/ {
    $1 = "failed"
    $3 = "it must run because of DEPBENCH_TEST_ALL=1, but was skipped: " $3
}
$1 != "passed" && $1 != "unselected" { add($1) }
$1 != "repeated" && outcomes[$2] != "failed" { outcomes[$2] = $1 }

END {
    for (test in outcomes) count[outcomes[test]]++
    show("repeated", "Inconclusive runs that were repeated")
    show("ignored", "Not run, because they run only on request")
    show("skipped", "Not run, or only in part, because this machine lacks something")
    if (count["unselected"]) printf "\nNot run: %d tests of other groups. `scripts/test.sh --all` includes them.\n", count["unselected"]
    show("failed", "Failed")
    printf "\n%d passed, %d failed, %d not run\n", count["passed"], count["failed"], count["ignored"] + count["skipped"] + count["unselected"]
    exit (count["failed"] > 0)
}
