//! The experiments of `experiments/known-bugs`. In each, the case `affected` has a publicly known problem and `control` does not.

use results::HistoryVerdict;
use results::stats::{BoundVerdict, Cause, CellAnalysis, Symptom};
use trials::run::RunVerdict;

use crate::support::{Run, known_wrong};

/// Returns the affected cell and the control.
fn cases(run: &Run) -> [&CellAnalysis; 2] {
    assert_eq!(run.verdict, RunVerdict::Fail);
    ["case=affected", "case=control"].map(|label| {
        let mut cells = run.analysis().cells.iter();
        cells
            .find(|cell| cell.id.as_str().ends_with(label))
            .unwrap()
    })
}

/// Asserts that only the affected case breaks the expectation, and returns its symptoms and its causes.
fn fails_only_where_affected(case: &'static str) -> (Vec<Symptom>, Vec<Cause>) {
    let run = Run::judge(case);
    let [affected, control] = cases(&run);
    assert_eq!(affected.verdicts(), [BoundVerdict::Outside]);
    assert_eq!(control.verdicts(), [BoundVerdict::Inside]);
    run.assert_snapshots();
    let found = affected.diagnosis().unwrap();
    (
        found.symptoms.iter().map(|symptom| symptom.name).collect(),
        found.causes.iter().map(|cause| cause.name).collect(),
    )
}

fn is_not_linearizable_only_where_affected(case: &'static str) {
    let run = Run::judge(case);
    let is_violated = |cell: &CellAnalysis| {
        let mut histories = cell.trials.iter().map(|trial| &trial.record.history);
        histories.any(|history| matches!(history, Some(HistoryVerdict::Violated { .. })))
    };
    assert_eq!(cases(&run).map(is_violated), [true, false]);
    run.assert_snapshots();
}

#[test]
fn a_deposed_leader_of_etcd_answers_with_an_old_value() {
    is_not_linearizable_only_where_affected("known-etcd-stale-read");
}

#[test]
fn a_leader_of_etcd_with_a_hanging_log_revokes_leases() {
    is_not_linearizable_only_where_affected("known-etcd-revoked-leases");
}

#[test]
fn a_returning_follower_deposes_the_leader_of_etcd_without_pre_vote() {
    let found = fails_only_where_affected("known-etcd-returning-follower");
    assert_eq!(found, (vec![Symptom::NeedlessElection], vec![]));
}

/// This run has control trials.
#[test]
fn a_slow_follower_of_etcd_slows_its_own_clients() {
    let found = fails_only_where_affected("known-etcd-slow-follower");
    assert_eq!(found, (vec![], vec![Cause::AttachedClients]));
}

#[test]
fn consul_and_mongodb_keep_a_leader_whose_disk_hangs() {
    for case in ["known-consul-stuck-leader", "known-mongodb-stuck-primary"] {
        let found = fails_only_where_affected(case);
        assert_eq!(found, (vec![Symptom::StaysDown], vec![Cause::SlowLeader]));
    }
}

#[test]
fn one_frozen_disk_stops_galera() {
    let (symptoms, causes) = fails_only_where_affected("known-galera-frozen-disk");
    assert!(symptoms.contains(&Symptom::StaysDown), "{symptoms:?}");
    assert_eq!(causes, [Cause::FlowControl]);
}

/// Every commit waits for the first standby. PostgreSQL has no flow control.
#[test]
fn a_stalled_first_standby_stops_postgres_but_the_cause_is_misnamed() {
    let (symptoms, causes) = fails_only_where_affected("known-postgres-first-standby");
    assert_eq!(symptoms, [Symptom::StaysDown]);
    known_wrong(&causes, &vec![Cause::WaitsForSlowMember]);
}

#[test]
fn a_replica_of_valkey_resynchronises_in_a_loop() {
    let found = fails_only_where_affected("known-valkey-resync-loop");
    assert_eq!(found, (vec![Symptom::StaysBehind], vec![]));
}
