//! The summary of `scripts/test.sh` must never count a skipped or failed test as passed.

use std::process::Command;

use crate::repository;

/// Summarises a JUnit report whose test cases have these bodies. Returns whether the run succeeds, and the summary.
fn summarize(bodies: &[&str], must_run_all: bool) -> (bool, String) {
    let cases = bodies.iter().enumerate().map(|(index, body)| {
        format!("<testcase name=\"t{index}\" classname=\"suite\">\n{body}\n</testcase>")
    });
    let pipeline =
        r#"printf '%s\n' "$@" | awk -f scripts/test/junit.awk | awk -f scripts/test/summary.awk"#;
    let output = Command::new("sh")
        .args(["-c", pipeline, "sh"])
        .args(cases)
        .env("DEPBENCH_TEST_ALL", if must_run_all { "1" } else { "" })
        .current_dir(repository("."))
        .output()
        .unwrap();
    (
        output.status.success(),
        String::from_utf8(output.stdout).unwrap(),
    )
}

const NEEDS_ROOT: &str = "<system-err>skipped: it needs &quot;root&quot;\n</system-err>";
const NEEDS_KERNEL: &str = "<system-out>\ntest t ... skipped: needs cgroup v2\n</system-out>";

#[test]
fn lists_skips_and_repeats() {
    let (succeeds, summary) = summarize(&["", NEEDS_ROOT, NEEDS_KERNEL, "repeated: noise"], false);
    assert!(succeeds, "{summary}");
    for part in [
        "suite t1: it needs \"root\"",
        "suite t3: noise",
        "2 passed, 0 failed, 2 not run, 1 repeated",
    ] {
        assert!(summary.contains(part), "{summary}");
    }
}

#[test]
fn a_skip_does_not_hide_a_failure() {
    let body = format!("<failure type=\"test failure\"/>\n{NEEDS_ROOT}");
    let (succeeds, summary) = summarize(&[&body], false);
    assert!(
        !succeeds && summary.contains("0 passed, 1 failed, 0 not run"),
        "{summary}"
    );
}

#[test]
fn only_the_kernel_excuses_a_skip_in_the_gate() {
    let both = format!("{NEEDS_ROOT}\n{NEEDS_KERNEL}");
    let (succeeds, summary) = summarize(&[NEEDS_ROOT, NEEDS_KERNEL, &both], true);
    assert!(
        !succeeds && summary.contains("0 passed, 2 failed, 1 not run"),
        "{summary}"
    );
}

#[test]
fn a_refused_fault_fails_the_gate_even_if_it_blames_the_kernel() {
    for reason in [
        "net.delay: not on this kernel: creating network links needs root",
        "net.partition: the kernel refuses packet filter rules",
        "disk.latency: does the kernel have the module fuse?",
    ] {
        let (succeeds, summary) = summarize(&[&format!("skipped: {reason}")], true);
        assert!(!succeeds && summary.contains(reason), "{summary}");
    }
}

#[test]
fn names_the_files_of_a_failed_run() {
    let (_, summary) = summarize(
        &["<failure/>\n<system-out>kept: /runs/7\n</system-out>"],
        false,
    );
    for part in ["failed runs:\n  suite t0: /runs/7", "0 passed, 1 failed"] {
        assert!(summary.contains(part), "{summary}");
    }
}

#[test]
fn quotes_the_panic_of_a_failure() {
    let (_, summary) = summarize(
        &["<failure>thread t panicked at a.rs:7:1:\nno &quot;window&quot;\n</failure>"],
        false,
    );
    assert!(
        summary.contains("suite t0: a.rs:7:1: no \"window\""),
        "{summary}"
    );
}

#[test]
fn quotes_the_value_that_broke_an_assertion_after_a_long_message() {
    let body = "<failure/>\n<system-err>panicked at a.rs:7:1:\none\ntwo\nthree\n  left: late\n right: none\n</system-err>";
    let (_, summary) = summarize(&[body], false);
    assert!(
        summary.contains("a.rs:7:1: one two   left: late\n"),
        "{summary}"
    );
}
