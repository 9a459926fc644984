//! The guard of the tutorial, measured with `measure`: with control trials and a longer trial.

use results::stats::Cause;
use trials::run::RunVerdict;
use vocab::ids::Phase;

use crate::support::{Run, assert_within};

/// The repaired store needs only the healthy follower.
#[test]
fn the_repaired_store_passes_with_controls_and_a_longer_trial() {
    let run = Run::judge("guard");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_within(run.ratio(0), 0.95..1.05);
    assert_eq!(run.analysis().control_trials.len(), 3);
    let phases = run
        .cell()
        .trials
        .iter()
        .flat_map(|trial| &trial.record.setup.phases);
    let faults = phases.filter(|span| span.phase == Phase::Fault);
    let longer = faults.filter(|span| span.length.as_secs_f64() > 3.0);
    assert_eq!(longer.count(), 1);
    assert_eq!(run.causes(), []);
    run.assert_snapshots();
}

/// A write crosses four links of 2 ms, and with the bug also waits for the delay of 100 ms.
#[test]
fn the_store_that_waits_for_both_followers_fails() {
    let run = Run::judge("guard-with-bug");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_within(run.ratio(0), 0.07..0.1);
    assert!(!run.analysis().control_trials.is_empty());
    assert_eq!(run.causes(), [Cause::WaitsForSlowMember]);
    run.assert_snapshots();
}
