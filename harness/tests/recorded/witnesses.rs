//! Runs that would pass if depbench did not look where they fail.

use results::stats::BoundVerdict::{Inside, Outside, Undecided};
use results::stats::{Check, Metric, Reason};
use results::{HistoryVerdict, Ops};
use vocab::ids::Phase;

use crate::support::{Records, Run, assert_within};

/// PostgreSQL's data files hang for 9 s. It still has some keys in its cache, but every client soon asks for another one.
#[test]
fn health_checks_that_hit_the_cache_do_not_end_an_outage() {
    let run = Run::judge("cold-reads");
    assert_eq!(run.cell().crashes(), None);
    assert_eq!(
        (run.bounds(), run.absences()),
        (vec![Outside], vec![Outside])
    );
    assert_within(run.ratio(0), 7000.0..9100.0);
    run.assert_snapshots();
}

/// With a small buffer, the replica begins one copy after another, and receives about as much as the new writes need.
#[test]
fn a_replica_that_never_finishes_a_copy_stays_behind() {
    let run = Run::judge("endless-copy");
    let cells = run.analysis().cells.iter();
    assert!(
        cells
            .map(|cell| cell.absences[0].verdict)
            .eq([Outside, Inside])
    );
    run.assert_snapshots();
}

/// A third of the requests go to a follower that needs 2 s for each. That takes twice as many clients as the second cell has.
#[test]
fn a_slow_member_keeps_its_share_of_a_fixed_rate() {
    let run = Run::judge("slow-members-share");
    let [enough, few] = [0, 1].map(|cell| &run.analysis().cells[cell].expectations[0]);
    assert_eq!((enough.verdict, few.verdict), (Outside, Undecided));
    assert_eq!(few.reason, Some(Reason::Check(Check::EnoughClients)));
    run.assert_snapshots();
}

/// The delay makes every request four times as slow. Redis also stalls from 4 to 9 s after its load begins, which fills the short
/// controls, but is too little for the p95 of a longer trial.
#[test]
fn short_controls_do_not_excuse_longer_trials() {
    let run = Run::judge("rough-stretch");
    assert_ne!(run.bounds(), [Inside]);
    assert_within(run.ratio(0), 3.5..4.2);
    run.assert_snapshots();
}

#[track_caller]
fn assert_violated(case: &'static str) {
    let run = Run::judge(case);
    let history = &run.cell().trials[0].record.history;
    assert!(matches!(history, Some(HistoryVerdict::Violated { .. })));
    run.assert_snapshots();
}

/// Sentinel promotes a replica that lacks 3 s of acknowledged writes. The load has no reads, and soon overwrites them all.
#[test]
fn a_loss_is_found_before_it_is_overwritten() {
    assert_violated("overwritten-loss");
}

/// The old primary keeps serving in its partition. The experiment asks for nothing but `linearizable`.
#[test]
fn the_objective_makes_clients_ask_the_deposed_leader() {
    assert_violated("split-brain");
}

/// In the second trial, the election takes half a second, and so begins and ends within one interval.
#[test]
fn an_outage_within_one_interval_breaks_its_bound() {
    let records = Records::of("brief-outage");
    std::fs::remove_dir_all(records.path().join("trials/etcd/1")).unwrap();
    let run = Run::of(records);
    assert_eq!(run.bounds(), [Outside]);
    let outage = run
        .cell()
        .compared_value(&Metric::Outage, Ops::All, Phase::Fault);
    assert_within(outage.unwrap(), 450.0..550.0);
}

/// Both elections lie within one interval. It has no slow or failed request, because those that were forwarded to the paused
/// leader are given up only seconds later.
#[test]
fn records_without_gaps_do_not_pass_an_outage_within_one_interval() {
    let run = Run::judge("unrecorded-outage");
    assert_eq!(run.bounds(), [Undecided]);
    run.assert_snapshots();
}

/// The follower of etcd 3.4 returns with a higher term, and deposes the leader.
#[test]
fn an_outage_just_after_the_fault_stands_in_the_answer() {
    let run = Run::judge("outage-afterwards");
    assert_eq!(run.bounds(), [Inside]);
    let outage = run
        .cell()
        .compared_value(&Metric::Outage, Ops::All, Phase::Recovery);
    assert!(outage > Some(1000.0));
    let answer = run.records.depbench(&["report", "."], 0);
    assert!(
        answer.contains("0.00 s during the fault, but 4.35 s afterwards"),
        "{answer}"
    );
    run.assert_snapshots();
}

/// The store fails every third write for good.
#[test]
fn one_trial_shows_that_a_system_never_recovers_at_a_fixed_rate() {
    let run = Run::judge("never-recovers");
    assert_eq!((run.cell().trials.len(), run.bounds()), (1, vec![Outside]));
    run.assert_snapshots();
}

/// The loss is constant, and the p95 is at most 8.5 ms against a bound of 50 ms.
#[test]
fn random_retransmissions_are_no_growing_harm() {
    assert_eq!(Run::judge("steady-loss").bounds(), [Inside]);
}

/// etcd's leader is paused for the last 3 s of the fault. In the first trial, 61 of the 1,000 requests time out 7 s after they were sent.
#[test]
fn a_request_that_times_out_after_the_fault_counts_for_it() {
    let run = Run::judge("late-timeouts");
    assert_ne!(run.bounds(), [Inside]);
    let first = run.cell().trials[0].phase(Phase::Fault, Ops::All).unwrap();
    assert_eq!(first.not_served, 61);
}

/// The same pause ends the load here, and the third of the requests that went to the leader is never answered.
#[test]
fn requests_that_are_stuck_when_the_load_ends_are_not_served() {
    let run = Run::judge("stuck-at-the-end");
    assert_ne!(run.bounds(), [Inside]);
    assert_within(run.ratio(0), 0.03..0.2);
}
