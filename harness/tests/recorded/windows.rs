//! Bounds that are judged by paired windows.

use results::stats::BoundVerdict::{Inside, Outside};
use trials::run::RunVerdict;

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
