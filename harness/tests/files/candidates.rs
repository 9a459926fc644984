//! Tests `compare` and `measure`: the cells of a file, and the verdicts of runs with known numbers.

use std::fs;

use experiment::{LoadOptions, Override, from_text, load_as};
use results::{ComparisonOutcome, InvalidCause, Metric, RunDir, Validity};
use serde_json::json;
use trials::run::{RunReport, RunVerdict};
use vocab::ids::Phase;

use crate::synthetic::{Cell, environment, write_trial};
use crate::{assert_has, experiment, names, printed, right};

const HEAD: &str = "name: x\ncluster: {local: {servers: 3}}\ntargets: [{etcd: {}}]\n";
const DECIDED: &str = "measure: {until: decided, longest: 10m}\n";

#[test]
fn every_cell_is_measured_on_both_sides() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("x.yaml");
    let rest = "compare: {reference: {targets.etcd.path: old/etcd}}
cases: [{labels: {load: light}, set: {workload.clients: 2}}, {labels: {load: paced}, set: {workload.think: 1ms}}]\n";
    fs::write(&file, format!("{HEAD}{DECIDED}{rest}")).unwrap();
    let options = LoadOptions {
        changes: vec![Override::Set(
            "compare.candidate.targets.etcd.path=new/etcd".to_owned(),
        )],
        ..LoadOptions::default()
    };
    let experiment = right(load_as(&file, &options));
    assert_eq!(
        names(&experiment.cells),
        [
            "etcd,load=light,side=reference",
            "etcd,load=light,side=candidate",
            "etcd,load=paced,side=reference",
            "etcd,load=paced,side=candidate"
        ]
    );
    let path = |cell: usize| json!(experiment.cells[cell].target)["etcd"]["path"].clone();
    assert_eq!(path(0), json!(folder.path().join("old/etcd")));
    assert_eq!(path(1), json!(std::path::absolute("new/etcd").unwrap()));
    let compare = experiment.spec.compare.as_ref().unwrap();
    let groups = experiment.groups();
    assert_eq!(compare.judged(groups[0][0]), [Metric::Throughput]);
    assert_eq!(
        compare.judged(groups[1][0]),
        [Metric::Throughput, Metric::P50]
    );
    assert_eq!(
        crate::experiment(&experiment.resolved()).cells,
        experiment.cells
    );
}

#[test]
fn rejects_experiments_that_cannot_be_decided() {
    for (rest, problem) in [
        ("measure: {until: decided}", "there is nothing to decide"),
        ("measure: {until: {precision: 5%}}", "without a fault phase"),
        ("compare: {}", "a single pair of trials"),
        ("trials: 3\ncompare: {tolerance: 0%}", "a tolerance of 0%"),
        (
            "trials: 3\ncompare: {metrics: [trace.commit]}",
            "is not among the metrics",
        ),
        (
            "trials: 3\ncompare: {candidate: {workload.client: 8}}",
            "`workload.client` cannot be set",
        ),
        (
            "trials: 3\ncompare: {candidate: {compare.tolerance: 5%}}",
            "must be the same for all",
        ),
        (
            "trials: 3\ncompare: {}\nsweep: {compare.tolerance: [5%]}",
            "cannot be swept",
        ),
        (
            "trials: 3\ncompare: {}\ncases: [{labels: {side: left}}]",
            "have the label `side` already",
        ),
        (
            "trials: 3\ncompare: {}\nworkload: {find: {p99: 5ms}}",
            "a load of its own",
        ),
        (
            "trials: 3\ncompare: {candidate: {workload.clients: 8}}\nsweep: {workload.clients: [16, 32]}",
            "the other side has no cell like",
        ),
        (
            "compare: {}\nmeasure: {until: decided, longest: 99h}",
            "more than 10000 trials",
        ),
    ] {
        let error = from_text("x.yaml", format!("{HEAD}{rest}\n")).unwrap_err();
        assert_has(&error.to_string(), &[problem]);
    }
    experiment(&format!(
        "{HEAD}{DECIDED}phases: {{fault: 2s}}\nexpect: [{{of: throughput, at_least: 0.9x}}]"
    ));
}

/// A run with this many trials of each of these cells, which take some seconds each and differ by about 6 %.
fn run(
    rest: &str,
    cells: &[Cell],
    trials: u32,
    validity: &Validity,
) -> (tempfile::TempDir, RunDir) {
    let folder = tempfile::tempdir().unwrap();
    let (path, environment) = (folder.path().join("run"), environment("x", &[]).unwrap());
    let run = RunDir::create(&path, &format!("{HEAD}{rest}"), &environment).unwrap();
    for (index, cell) in (0..).zip(cells) {
        for number in 1..=trials {
            write_trial(&run, cell, index, number, Some(validity.clone())).unwrap();
        }
    }
    (folder, run)
}

fn sides(ratio: f64) -> [Cell; 2] {
    [("reference", 1.0), ("candidate", ratio)].map(|(side, ratio)| Cell {
        phases: &[(Phase::Baseline, 2)],
        ..Cell::new("etcd", 500.0 * ratio, 2.0, 1.0).setting("side", side)
    })
}

#[test]
fn the_candidate_decides_the_verdict() {
    for (ratio, outcome, verdict) in [
        (1.0, ComparisonOutcome::Within, RunVerdict::Pass),
        (1.11, ComparisonOutcome::NoWorse, RunVerdict::Pass),
        (1.5, ComparisonOutcome::Better, RunVerdict::Pass),
        (0.9, ComparisonOutcome::Undecided, RunVerdict::Undecided),
        (0.7, ComparisonOutcome::Worse, RunVerdict::Fail),
    ] {
        let (_folder, run) = run(
            "compare: {}\ntrials: 12",
            &sides(ratio),
            12,
            &Validity::Valid,
        );
        let report = RunReport::of(&run).unwrap();
        let comparison = &report.analysis.comparisons[0];
        assert_eq!(comparison.outcome(), outcome, "{comparison:?}");
        assert_eq!(report.judge(&run).unwrap(), verdict);
        assert_eq!(
            comparison.more_time_needed.is_some(),
            outcome == ComparisonOutcome::Undecided
        );
    }
}

#[test]
fn a_doubled_latency_decides_unless_the_metrics_are_chosen() {
    let cells = [("reference", 2.0), ("candidate", 10.0)].map(|(side, latency)| Cell {
        phases: &[(Phase::Baseline, 2)],
        ..Cell::new("etcd", 500.0, latency, 1.0).setting("side", side)
    });
    for (compare, verdict) in [
        ("{}", RunVerdict::Fail),
        ("{metrics: [throughput]}", RunVerdict::Pass),
    ] {
        let (_folder, run) = run(
            &format!("compare: {compare}\ntrials: 12"),
            &cells,
            12,
            &Validity::Valid,
        );
        assert_eq!(RunReport::of(&run).unwrap().judge(&run).unwrap(), verdict);
    }
}

#[test]
fn a_worse_candidate_is_reported_in_every_file() {
    let (folder, run) = run("compare: {}\ntrials: 5", &sides(0.5), 5, &Validity::Valid);
    let sentence = "The candidate of etcd is worse than the reference: its throughput is ";
    assert_has(&printed(folder.path(), "report run", 0), &[sentence]);
    let read = |file: &str| fs::read_to_string(run.path().join(file)).unwrap();
    assert_has(&read("summary.md"), &[sentence]);
    assert_has(&read("report.html"), &[sentence]);
    assert_has(
        &read("junit.xml"),
        &[
            "baseline.throughput of the candidate is no worse",
            "<failure",
        ],
    );
}

#[test]
fn trials_are_added_until_a_look_decides_or_the_time_is_used_up() {
    let planned = |rest: &str, cells: &[Cell], trials, validity: &Validity| {
        let (_folder, run) = run(rest, cells, trials, validity);
        RunReport::of(&run).unwrap().analysis.planned.unwrap() / cells.len()
    };
    let (valid, compare) = (&Validity::Valid, format!("{DECIDED}compare: {{}}\n"));
    assert_eq!(planned(&compare, &sides(0.5), 5, valid), 5);
    assert_eq!(
        planned(&compare, &sides(0.5), 6, valid),
        6,
        "a run of an earlier version had other looks"
    );
    assert_eq!(planned(&compare, &sides(0.9), 8, valid), 9, "undecided");
    assert_eq!(
        planned(&format!("{compare}trials: 7"), &sides(0.5), 5, valid),
        7
    );
    assert_eq!(
        planned(&compare.replace("10m", "20s"), &sides(0.9), 6, valid),
        6
    );
    let invalid = &Validity::Invalid {
        cause: InvalidCause::SetupFailed,
        reason: "no leader".to_owned(),
    };
    assert_eq!(planned(&compare, &sides(1.0), 2, invalid), 3);
    assert_eq!(planned(&compare, &sides(1.0), 3, invalid), 3);

    let slowed = [Cell {
        phases: &[(Phase::Baseline, 2), (Phase::Fault, 2)],
        ..Cell::new("etcd", 500.0, 2.0, 0.5)
    }];
    let expect = |least: &str| {
        format!("{DECIDED}phases: {{fault: 2s}}\nexpect: [{{of: throughput, at_least: {least}}}]")
    };
    assert_eq!(planned(&expect("0.9x"), &slowed, 5, valid), 5);
    assert_eq!(planned(&expect("0.5x"), &slowed, 5, valid), 6);
    let precise =
        |share: &str| format!("measure: {{until: {{precision: {share}}}}}\nphases: {{fault: 2s}}");
    assert_eq!(planned(&precise("20%"), &slowed, 5, valid), 5);
    assert_eq!(planned(&precise("0.1%"), &slowed, 5, valid), 6);
}
