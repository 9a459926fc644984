//! Bounds that are judged by paired windows.

use results::Metric;
use results::stats::BoundVerdict::{Inside, Outside};
use trials::run::RunVerdict;
use vocab::ids::Phase;

use crate::support::{Run, assert_within};

/// Requests take 50 ms instead of 40 ms, which leaves 0.8 of the throughput. The bounds are 0.72 and 0.88.
#[test]
fn windows_decide_bounds_near_the_ratio() {
    let run = Run::judge("windows-near-the-bound");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Inside, Outside]);
    assert_within(run.ratio(0), 0.77..0.84);
    run.assert_snapshots();
}

/// The throughput falls to a quarter after 2 s of the fault. No window is that long, but a hold of 8 s keeps at most 0.44.
#[test]
fn harm_that_begins_after_a_window_is_found_in_the_holds() {
    let run = Run::judge("windows-late-harm");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Outside]);
    assert_within(run.ratio(0), 0.24..0.47);
    run.assert_snapshots();
}

/// After the first pause, requests take ten times as long for good, so both kinds of window look alike. None fails.
#[test]
fn permanent_harm_is_judged_by_whole_trials() {
    let run = Run::judge("windows-lasting-harm");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Outside, Inside]);
    assert_within(run.ratio(0), 8.5..10.2);
    run.assert_snapshots();
}

/// The rate doubles to 400 a second after the baseline, and the fault is harmless.
#[test]
fn the_table_shows_the_reference_that_was_judged() {
    let run = Run::judge("windows-rising-load");
    for (_, row) in results::table::rows(run.cell()) {
        assert_within(row.rps.median, 360.0..440.0);
    }
    run.assert_snapshots();
}

/// etcd serves every request, and a third of them 200 ms late.
#[test]
fn a_delay_at_a_fixed_rate_costs_no_throughput() {
    let run = Run::judge("windows-fixed-rate");
    let ratio = run.cell().ratio(&Metric::Throughput, Phase::Fault).unwrap();
    let (low, high) = ratio.interval.unwrap();
    assert_within(1.0, low..high);
    assert_within(ratio.estimate, 0.95..1.05);
    run.assert_snapshots();
}

/// A write is delayed twice by 300 ms, on its way to the followers and back to the client. No window of 500 ms holds both delays.
#[test]
fn requests_that_outlast_a_window_are_judged_by_the_holds() {
    let run = Run::judge("windows-long-requests");
    assert_eq!(run.bounds(), [Outside, Inside]);
    assert_within(run.ratio(0), 600.0..650.0);
    run.assert_snapshots();
}
