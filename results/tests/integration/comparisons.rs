//! Comparisons of builds and of runs judge the failed requests, and each kind of operation.

use depbench_results as results;
use results::Analysis;
use results::regression::{RunComparison, RunMetrics};
use results::stats::BoundVerdict::{Inside, Outside};
use results::*;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::*;

/// Builds three trials that each serve 10,000 slow writes and 50 reads, while `failed_reads` further reads fail.
fn build(read_micros: u64, failed_reads: [u64; 3], validity: &Validity) -> Analysis {
    let run = run();
    for (number, failed) in (1..).zip(failed_reads) {
        let mut setup = setup("store", number);
        setup.phases = PhaseSpan::in_turn([(Phase::Baseline, Span::seconds(1))]);
        let mut writer = run.trial(setup, wall()).unwrap();
        writer
            .interval(&second(Phase::Baseline, 0.0, &[9000; 10_000]))
            .unwrap();
        let mut reads = second(Phase::Baseline, 0.0, &[read_micros; 50]);
        reads.op = OpKind::Read.into();
        reads.errors.insert(ErrorKind::Server, failed);
        writer.interval(&reads).unwrap();
        writer.finish(validity.clone(), wall()).unwrap();
    }
    Analysis::of(&run).unwrap()
}

fn reference() -> Analysis {
    build(100, [0; 3], &Validity::Valid)
}

fn as_builds(candidate: &Analysis) -> CandidateComparison {
    let cells = [&reference().cells[0], &candidate.cells[0]];
    CandidateComparison::of(
        "store".to_owned(),
        cells,
        &[Metric::Throughput],
        &[Metric::Mean],
        "10%".parse().unwrap(),
    )
}

fn stored(analysis: &Analysis) -> RunMetrics {
    let metrics = RunMetrics::of(&environment(), analysis, |_| serde_json::Value::Null);
    serde_json::from_value(serde_json::json!(metrics)).unwrap()
}

#[test]
fn a_rare_kind_that_fails_or_slows_down_is_worse_and_a_stray_error_is_not() {
    for (read_micros, failed, expected, words) in [
        (100, [0, 1, 0], Inside, "no worse"),
        (
            100,
            [7, 8, 7],
            Outside,
            "of its read requests failed (22 of 172)",
        ),
        (
            300,
            [0; 3],
            Outside,
            "mean latency of read requests is 200 % higher",
        ),
    ] {
        let candidate = build(read_micros, failed, &Validity::Valid);
        let builds = as_builds(&candidate);
        assert_eq!(builds.outcome().verdict(), expected, "{words}");
        assert!(builds.sentence().contains(words), "{}", builds.sentence());
        let runs = RunComparison::of(
            &stored(&reference()),
            &stored(&candidate),
            None,
            &["baseline.p50".to_owned()],
        );
        assert_eq!(Assertion::overall(&runs.assertions()), expected, "{words}");
    }
}

#[test]
fn the_p99_of_a_rare_kind_is_undecided() {
    let analysis = reference();
    let builds = CandidateComparison::of(
        "store".to_owned(),
        [&analysis.cells[0], &reference().cells[0]],
        &[Metric::P99],
        &[Metric::P99],
        "10%".parse().unwrap(),
    );
    assert_eq!(builds.outcome(), ComparisonOutcome::Undecided);
    assert!(
        builds.sentence().contains("only 150 requests"),
        "{}",
        builds.sentence()
    );

    let run = stored(&analysis);
    let changes = RunComparison::of(&run, &run, None, &[]).metrics;
    let open = changes
        .iter()
        .filter(|change| change.outcome.verdict() != Inside);
    assert_eq!(
        Vec::from_iter(open.map(|change| (change.name.as_str(), change.verdict_in_csv()))),
        [("baseline.read.p99", "too few requests")]
    );
}

#[test]
fn a_candidate_whose_failures_make_its_trials_invalid_is_worse() {
    for (cause, expected) in [
        (InvalidCause::Unhealthy, ComparisonOutcome::Worse),
        (InvalidCause::OutOfSpace, ComparisonOutcome::Undecided),
    ] {
        let candidate = build(100, [9000; 3], &Validity::invalid(cause, "many failed"));
        assert_eq!(as_builds(&candidate).outcome(), expected);
    }
}

#[test]
fn compares_runs_that_lack_newer_metrics() {
    let new = stored(&reference());
    let mut old = new.clone();
    old.cells[0].errors.clear();
    old.cells[0].by_kind.clear();
    for (a, b) in [(&old, &new), (&new, &old)] {
        let runs = RunComparison::of(a, b, None, &[]);
        assert_eq!(Assertion::overall(&runs.assertions()), Inside);
        assert!(
            runs.notes
                .concat()
                .contains("failed requests of store are not compared")
        );
    }
}
