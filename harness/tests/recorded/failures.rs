//! Trials that crashed, are invalid or returned wrong data. A trial finds that out while it runs, and the report must act on it.

use results::InvalidCause;
use results::stats::BoundVerdict::{Outside, Undecided};
use trials::run::RunVerdict;

use crate::support::Run;

/// The store panics a second into the fault, with markup in its last words.
#[test]
fn a_crash_breaks_every_bound() {
    let run = Run::judge("crash");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Outside]);
    let crashes = run.cell().crashes().unwrap();
    assert_eq!((crashes.count, crashes.of), (2, 2));
    assert_eq!(crashes.last_words, "panic: <b>no pilot");
    run.assert_snapshots();
    run.assert_documents();
    for file in [
        "report.html",
        "junit.xml",
        "summary.md",
        "figures/throughput.svg",
    ] {
        let text = run.records.read(file);
        assert!(
            text.contains("crashed, 2 of 2") && text.contains("no pilot"),
            "{file}"
        );
        assert!(!text.contains("<b>no pilot"), "{file}");
    }
}

/// The store needs a few megabytes, so it never reaches its limit of a gigabyte.
#[test]
fn a_fault_without_effect_proves_nothing() {
    let run = Run::judge("fault-without-effect");
    assert_eq!(run.verdict, RunVerdict::Undecided);
    assert_eq!(run.bounds(), [Undecided]);
    let cause = run.cell().trials[0].record.invalid_cause();
    assert_eq!(cause, Some(InvalidCause::NoEffect));
    run.assert_snapshots();
}

/// The store acknowledges every write, but keeps only one key.
#[test]
fn lost_writes_fail_a_run_without_expectations() {
    let run = Run::judge("lost-writes");
    assert_eq!(run.verdict, RunVerdict::Fail);
    run.assert_snapshots();
}

/// The store stays down in the second of three trials. It never doubles its throughput, so the documents must list both a
/// failed and an undecided check.
#[test]
fn harm_in_a_single_trial_is_not_outvoted() {
    let run = Run::judge("one-bad-trial");
    assert_eq!(run.absences(), [Undecided]);
    assert_eq!(run.bounds(), [Outside]);
    run.assert_snapshots();
    run.assert_documents();
}

/// The store exits before the fault in all three attempts at the second trial, and is sound in the three other trials.
#[test]
fn one_invalid_trial_leaves_a_run_undecided() {
    let run = Run::judge("one-broken-trial");
    assert_eq!(run.verdict, RunVerdict::Undecided);
    assert_eq!(run.cell().valid_trials().count(), 3);
    assert_eq!(run.cell().trials[1].record.attempts(), 3);
    run.assert_snapshots();
}

/// The store holds all requests for 6 of the 7 s of the baseline. Against that, a fault that leaves 0.4 looks like a gain.
#[test]
fn a_baseline_that_was_mostly_an_outage_is_no_reference() {
    let run = Run::judge("stalled-baseline");
    assert_eq!(run.verdict, RunVerdict::Undecided);
    assert_eq!(run.cell().invalid().len(), 3);
    run.assert_snapshots();
}
