//! Runs with known numbers against each other: `compare`, `history`, `calibrate`, and the files for continuous integration.

use std::fs;
use std::path::Path;

use results::{RunDir, Validity};
use vocab::ids::Phase;
use vocab::time::Wall;

use crate::synthetic::{Cell, environment, write_trial};
use crate::{assert_has, printed};

const EXPERIMENT: &str = "name: x\ncluster: {local: {servers: 3}}\ntargets: [{etcd: {}}]\nphases: {fault: 2s}\ntrials: 5\n\
    faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}]\n";

/// Writes `runs/rNUMBER`, in which the fault leaves this share of throughput.
pub(crate) fn write_run(folder: &Path, number: u32, left: f64, more: &str) {
    let mut environment = environment("x", &[]).unwrap();
    environment.run = format!("r{number}").parse().unwrap();
    environment.began = Wall::from_unix_nanos(i64::from(number) * 1_000_000_000);
    let run = RunDir::create(
        &folder.join(format!("runs/r{number}")),
        &format!("{EXPERIMENT}{more}"),
        &environment,
    )
    .unwrap();
    let cell = Cell {
        phases: &[(Phase::Baseline, 2), (Phase::Fault, 2)],
        ..Cell::new("etcd", 1200.0, 2.0, left)
    };
    for trial in 1..=5 {
        write_trial(&run, &cell, number, trial, Some(Validity::Valid)).unwrap();
    }
}

fn runs(lefts: &[f64]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    (1..)
        .zip(lefts)
        .for_each(|(number, left)| write_run(dir.path(), number, *left, ""));
    dir
}

#[test]
fn each_metric_has_a_verdict_and_the_worst_is_the_exit_code() {
    let dir = runs(&[0.9, 0.9, 0.5, 0.0]);
    for (a, b, tolerance, verdict, code) in [
        (1, 2, 15, "no worse", 0),
        (1, 1, 0, "undecided", 2),
        (3, 1, 5, "better", 0),
        (1, 4, 5, "worse", 1),
        (1, 3, 5, "worse", 1),
    ] {
        let command = format!(
            "compare runs/r{a} runs/r{b} --metric fault.throughput_ratio,fault.p50 --tolerance {tolerance}% --out out"
        );
        assert_has(
            &printed(dir.path(), &command, code),
            &[&format!("(metrics: 2; {verdict}: 2)")],
        );
    }
    let read = |name| fs::read_to_string(dir.path().join("out").join(name)).unwrap();
    assert_has(
        &read("junit.xml"),
        &[
            "tests=\"2\" failures=\"2\" errors=\"0\"",
            "<failure message=\"worse: 0.5",
            "\">worse: 0.5",
            "is no worse\" time=\"0\">",
        ],
    );
    assert_has(
        &read("summary.md"),
        &[
            "## comparison: fail\n",
            "| fail | etcd | fault.p50 is no worse |",
        ],
    );
    assert_has(
        &read("figures/changes.csv"),
        &["etcd,fault.throughput_ratio,0.5"],
    );
}

#[test]
fn a_baseline_file_replaces_its_run_and_must_be_comparable() {
    let dir = runs(&[0.9, 0.5]);
    let say = |command, code| printed(dir.path(), command, code);
    say("report runs/r1", 0);
    let baseline = fs::read_to_string(dir.path().join("runs/r1/metrics.json")).unwrap();
    let keep = |text: String| fs::write(dir.path().join("base"), text).unwrap();
    keep(format!(
        "\u{feff}{}",
        baseline
            .replace('\n', "\r\n")
            .replace("bench-1", "its-twin")
    ));
    assert_eq!(
        say("compare base runs/r2", 1),
        say("compare runs/r1 runs/r2", 1)
    );

    // Noise in the reference can hide a loss, but cannot cause one.
    keep(baseline.replace("\"quiet\": [", "\"quiet\": [], \"disturbed\": ["));
    say("compare base runs/r2 --metric fault.throughput", 1);
    assert_has(
        &say("compare base runs/r1 --metric fault.p50 --tolerance 15%", 2),
        &["(metrics: 1; undecided, not quiet: 1)"],
    );
    // The baseline of an earlier version has fewer metrics.
    let mut earlier: serde_json::Value = serde_json::from_str(&baseline).unwrap();
    let metrics = earlier["cells"][0]["metrics"].as_array_mut().unwrap();
    metrics.retain(|metric| ["throughput", "p50", "p99"].contains(&metric["of"].as_str().unwrap()));
    keep(earlier.to_string());
    for runs in ["base runs/r1", "runs/r1 base"] {
        let said = printed(dir.path(), &format!("compare {runs} --tolerance 99%"), 0);
        assert_has(&said, &["(metrics: 9; no worse: 9)"]);
    }
    assert!(!say("history base runs/r2", 0).contains("left out"));
    assert_has(
        &say("compare runs/r1 runs/r2 --metric fault.mean_ratio", 1),
        &["(metrics: 1; worse: 1)"],
    );
    keep(baseline.replace("Xeon", "Atom"));
    assert_has(
        &say("compare base runs/r2", 3),
        &["machines.0 was", "--force"],
    );
    assert_has(
        &say("compare base runs/r2 --force", 1),
        &["note: not comparable: machines.0 was"],
    );
    write_run(dir.path(), 3, 0.9, "workload: {clients: 32}");
    for command in ["compare runs/r1 runs/r3", "history runs", "calibrate runs"] {
        assert_has(&say(command, 3), &["workload.clients was 64, is 32"]);
    }
    assert_has(
        &say("compare runs/r1/verdict.json runs/r2", 3),
        &["expected the metrics.json"],
    );
    assert_has(
        &say("compare runs/r1 runs/r2 --out runs/r2", 3),
        &["holds a run"],
    );
    assert_has(
        &say("compare runs/r1 runs/r2 --metric fault.p98", 3),
        &["did you mean `fault.p99`?"],
    );
    fs::remove_dir_all(dir.path().join("runs/r2/trials/etcd")).unwrap();
    assert_has(
        &say("compare runs/r1 runs/r2 --force", 2),
        &["too few trials: 9"],
    );
    say("compare runs/r2 runs/r1 --force", 2);
}

#[test]
fn a_history_has_each_run_once_in_order_and_only_numbers() {
    let dir = runs(&[0.9, 0.0]);
    assert_has(
        &printed(dir.path(), "history runs/r2 ./runs", 0),
        &["left out etcd/fault.p99: r2"],
    );
    let mut history = csv::Reader::from_path(dir.path().join("history.csv")).unwrap();
    assert_eq!(
        history.headers().unwrap().iter().next_back(),
        Some("etcd/fault.throughput_ratio")
    );
    let rows: Vec<_> = history.records().map(Result::unwrap).collect();
    assert!(rows.iter().map(|row| &row[1]).eq(["r1", "r2"]));
    assert!(
        rows.iter()
            .flat_map(|row| row.iter().skip(3))
            .all(|field| field.parse::<f64>().unwrap().is_finite())
    );
}

#[test]
fn proposed_bounds_pass_a_similar_run_and_fail_a_worse_one() {
    let dir = runs(&[0.9, 0.9]);
    let bounds = printed(dir.path(), "calibrate runs", 0);
    let appended = crate::experiment(&format!("{}{bounds}", EXPERIMENT.trim_end()));
    assert_eq!(appended.spec.expect.len(), 3);
    for (number, left, verdict, counts) in [
        (3, 0.9, "pass", "tests=\"5\" failures=\"0\" errors=\"0\""),
        (4, 0.6, "fail", "<failure message=\"BROKEN: throughput"),
    ] {
        write_run(dir.path(), number, left, &bounds);
        printed(dir.path(), &format!("report runs/r{number}"), 0);
        let read =
            |name| fs::read_to_string(dir.path().join(format!("runs/r{number}/{name}"))).unwrap();
        assert_has(&read("summary.md"), &[&format!("## x: {verdict}\n")]);
        assert_has(&read("junit.xml"), &[counts]);
    }
    assert_has(
        &printed(dir.path(), "calibrate runs/r1 --metric mean", 0),
        &["expect:\n  - {of: mean, at_most: 1."],
    );
    fs::remove_dir_all(dir.path().join("runs/r1/trials/etcd/5")).unwrap();
    assert_has(
        &printed(dir.path(), "calibrate runs/r1", 2),
        &["etcd has 4 of the 5 trials"],
    );
}
