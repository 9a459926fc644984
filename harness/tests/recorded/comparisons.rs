//! Two sides of one run, two separate runs, and bounds from past runs. The requests of the reference take 40 ms.

use results::{CandidateComparison, ComparisonOutcome, Metric};
use trials::run::RunVerdict;

use crate::support::{Records, Run, assert_within, snapshot};

fn throughput_ratio(comparison: &CandidateComparison) -> f64 {
    let found = comparison
        .judged()
        .find(|found| found.metric == Metric::Throughput);
    found.unwrap().ratio.unwrap().estimate
}

/// Both sides are the same store.
#[test]
fn equal_twins_are_within_the_tolerance() {
    let run = Run::judge("twins-equal");
    assert_eq!(run.verdict, RunVerdict::Pass);
    let found = &run.analysis().comparisons[0];
    assert_eq!(found.outcome(), ComparisonOutcome::Within);
    assert_eq!(found.twins, found.pairs);
    assert_within(throughput_ratio(found), 0.97..1.03);
    run.assert_snapshots();
}

/// The candidate takes 50 ms, which costs twice the tolerance of 10 %.
#[test]
fn a_slower_twin_is_worse() {
    let run = Run::judge("twins-worse");
    assert_eq!(run.verdict, RunVerdict::Fail);
    let found = &run.analysis().comparisons[0];
    assert_eq!(found.outcome(), ComparisonOutcome::Worse);
    assert_eq!(found.twins, found.pairs);
    assert_within(throughput_ratio(found), 0.77..0.84);
    run.assert_snapshots();
}

/// The candidate takes 20 ms, and the sides ran one after the other.
#[test]
fn a_faster_candidate_is_better() {
    let run = Run::judge("in-turn-better");
    assert_eq!(run.verdict, RunVerdict::Pass);
    let found = &run.analysis().comparisons[0];
    assert_eq!(found.outcome(), ComparisonOutcome::Better);
    assert_eq!((found.pairs, found.twins), (3, 0));
    assert_within(throughput_ratio(found), 1.85..2.05);
    run.assert_snapshots();
}

/// The candidate fails one request in 25 during the fault, which costs less throughput than the tolerance allows.
#[test]
fn a_twin_that_fails_requests_only_under_the_fault_is_worse() {
    let run = Run::judge("twins-failing");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(
        run.analysis().comparisons[0].outcome(),
        ComparisonOutcome::Worse
    );
    run.assert_snapshots();
}

/// The fault is harmless to both stores. The second takes 80 ms, which the snapshot of `ratios.csv` shows.
#[test]
fn two_systems_are_compared_with_each_other() {
    let run = Run::judge("two-cells");
    assert_eq!(run.verdict, RunVerdict::Pass);
    run.assert_snapshots();
}

/// Compares a case with `harmless`, from which it differs only in its store and its expectations.
fn assert_compared(case: &'static str, options: &[&str], code: i32) {
    let (before, after) = (Records::of("harmless"), Records::of(case));
    let command = ["compare", before.path().to_str().unwrap(), ".", "--out=out"];
    let text = after.depbench(&[&command, options].concat(), code);
    snapshot::assert_text(&after, "compare", &text);
}

/// The fault was harmless in the first run, and doubles the latency in the second.
#[test]
fn a_run_that_lost_its_tolerance_is_worse() {
    assert_compared("recovers", &[], 1);
}

/// Both runs measured the same store. Its p99 is left out, because the machine decides that.
#[test]
fn another_run_of_the_same_store_is_no_worse() {
    let options = [
        "--metric=fault.throughput_ratio,fault.p50",
        "--tolerance=10%",
    ];
    assert_compared("on-the-bound", &options, 0);
}

/// Bounds from two runs with a harmless fault must accept such a run, and reject one that loses half of its throughput.
#[test]
fn calibrated_bounds_tell_harm_from_none() {
    let (first, second) = (Records::of("harmless"), Records::of("on-the-bound"));
    let bounds = first.depbench(&["calibrate", ".", second.path().to_str().unwrap()], 0);
    let proposed: serde_json::Value = serde_yaml::from_str(&bounds).unwrap();
    for (records, truth) in [
        (second, RunVerdict::Pass),
        (Records::of("recovers"), RunVerdict::Fail),
    ] {
        let records = records.with("expect", &proposed["expect"].to_string());
        assert_eq!(Run::of(records).verdict, truth, "{bounds}");
    }
    snapshot::assert_text(&first, "calibrate", &bounds);
}
