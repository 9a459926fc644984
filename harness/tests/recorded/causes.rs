//! The causes and symptoms of stores with planted flaws.

use results::stats::BoundVerdict::{Inside, Outside, Undecided};
use results::stats::{Cause, Symptom};
use trials::run::RunVerdict;

use crate::support::{Run, known_wrong};

/// A write waits for either follower, and the slow one skips what does not fit into its short queue.
#[test]
fn a_sound_store_gets_no_cause() {
    let run = Run::judge("flaw-none");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_eq!(run.causes(), []);
    assert_eq!(run.symptoms(), []);
    assert_eq!(run.absences(), [Inside, Inside]);
    run.assert_snapshots();
}

/// The leader holds its lock while it searches its log for each entry that the slow follower lacks.
#[test]
fn a_backlog_from_disk_is_named() {
    let run = Run::judge("flaw-backlog-from-disk");
    assert_eq!(run.causes(), [Cause::BacklogFromDisk]);
    run.assert_snapshots();
}

/// The other follower sleeps for half of the time, which matters only once the slow one cannot stand in for it.
#[test]
fn a_missing_spare_member_is_named() {
    let run = Run::judge("pausing-follower");
    assert_eq!(run.causes(), [Cause::NoSpareMember]);
    run.assert_snapshots();
}

/// The same flaw costs nearly half of the throughput for the whole fault, here in a single trial under full load.
#[test]
fn known_wrong_a_missing_spare_member_is_taken_for_noise() {
    let run = Run::judge("flaw-no-spare-member");
    assert!(matches!(run.causes()[..], [] | [Cause::NoSpareMember]));
    known_wrong(&run.causes(), &vec![Cause::NoSpareMember]);
    run.assert_snapshots();
}

/// The queue of the slow follower has no limit, and each write works through all of it.
#[test]
fn an_unbounded_buffer_is_named() {
    let run = Run::judge("flaw-unbounded-buffer");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.causes()[0], Cause::UnboundedBuffer);
    assert_eq!(run.absences(), [Outside]);
    run.assert_snapshots();
    run.assert_documents();
}

/// The leader holds its lock while it writes to the socket of the slow follower.
#[test]
fn a_blocked_sender_is_named() {
    let run = Run::judge("flaw-blocked-sender");
    assert_eq!(run.causes(), [Cause::BlockedSender]);
    run.assert_snapshots();
}

/// The leader stops sending to a follower whose queue has overflowed once. The clients do not notice.
#[test]
fn a_follower_that_stays_behind_is_noticed() {
    let run = Run::judge("flaw-stays-behind");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.causes(), []);
    assert_eq!(run.symptoms(), [Symptom::StaysBehind]);
    assert_eq!(run.absences(), [Outside]);
    run.assert_snapshots();
}

/// Since the fault, every third write fails. The other two keep the throughput above 60 %.
#[test]
fn a_store_that_keeps_failing_has_not_regained_its_speed() {
    let run = Run::judge("keeps-failing");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.symptoms(), [Symptom::StaysSlow]);
    assert_eq!(run.absences(), [Outside]);
    run.assert_snapshots();
}

/// Every write waits for the follower that is 400 ms away.
#[test]
fn a_wait_for_every_member_is_named_in_a_single_trial() {
    let run = Run::judge("waits-for-all");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_eq!(run.causes(), [Cause::WaitsForSlowMember]);
    run.assert_snapshots();
}

/// The leader never changes. Its term is unknown in the first cell, is constant in the next, and rises every second in the
/// last.
#[test]
fn only_a_term_shows_elections_that_the_same_leader_wins() {
    let run = Run::judge("terms");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.absences(), [Undecided, Inside, Outside]);
    run.assert_snapshots();
}

/// etcd needs only one follower. The slow one holds up all eight clients, so that every request queues in the generator.
#[test]
fn a_queue_in_the_generator_is_no_wait_for_the_slow_member() {
    let run = Run::judge("etcd-queued-clients");
    assert!(run.cell().diagnosis().unwrap().hurt);
    assert!(matches!(run.causes()[..], [] | [Cause::AttachedClients]));
    run.assert_snapshots();
}
