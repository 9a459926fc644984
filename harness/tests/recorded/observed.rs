//! Runs whose verdict depends on what the requests met, and not on sums of seconds.

use results::stats::BoundVerdict::{Inside, Outside};
use results::stats::{Recovery, Symptom};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::{Records, Run, assert_within};

fn answer(run: &Run) -> String {
    let text = run.records.depbench(&["report", "."], 0);
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// The leader resigns 3 s after the fault, and nobody succeeds it.
#[test]
fn a_leader_without_a_successor_has_not_kept_its_leadership() {
    let run = Run::judge("deposed-leader");
    assert_eq!(run.absences(), [Outside]);
    let trial = &run.cell().trials[0];
    // The load went on to its limit, but the results of the phase cover only its planned length.
    assert!(
        matches!(trial.effects.recovery, Recovery::NotWithin(span) if span > Span::seconds(15))
    );
    let phase = trial.phase(Phase::Recovery, results::Ops::All).unwrap();
    assert!(phase.covered <= Span::seconds(6));
    run.assert_snapshots();
}

/// In the first of two trials, a returning follower of Consul 1.7.3 deposes the leader 1.3 s before the end.
#[test]
fn an_election_that_is_under_way_at_the_end_prevents_a_pass() {
    assert_ne!(Run::judge("consul-deposed-at-the-end").absences(), [Inside]);
}

/// Redis is killed for 1 s, and then loads its data for several more.
#[test]
fn an_outage_is_measured_beyond_the_end_of_its_fault() {
    let run = Run::judge("long-restart");
    assert_eq!(run.bounds(), [Outside]);
    assert_within(run.ratio(0), 2500.0..6000.0);
    run.assert_snapshots();
}

/// Redis has no persistence and is killed, and one request in 500 reads.
#[test]
fn a_loss_is_found_and_counted_although_reads_are_few() {
    let run = Run::judge("few-reads");
    assert_eq!(run.cell().history_verdict(), Some(Outside));
    let writes = run.cell().trials[0].record.read_back.unwrap();
    // The kill comes after 4 s.
    assert!(
        (35..55).contains(&writes.lost) && writes.unread == 0,
        "{writes:?}"
    );
    run.assert_snapshots();
}

/// The same loss, where only the outage is asked about.
#[test]
fn a_loss_beside_a_pass_stands_in_the_headline() {
    let run = Run::judge("unasked-loss");
    assert_eq!(run.bounds(), [Inside]);
    let answer = answer(&run);
    let headline = answer.split_once(" server with ").unwrap().0;
    assert!(
        headline.contains("PASS") && headline.contains("The system lost "),
        "{answer}"
    );
    run.assert_snapshots();
}

/// After its pause, one of three members takes 500 ms instead of 6 ms for good.
#[test]
fn a_slow_minority_has_not_recovered() {
    let asked = |objective| Run::of(Records::of("slow-minority").with("expect", objective));
    assert_eq!(asked("[recovery <= 3s]").bounds(), [Outside]);
    let run = asked("[never stays-slow]");
    assert_eq!(run.absences(), [Outside]);
    assert!(answer(&run).contains("of the requests took more than"));
}

/// A follower gets the new writes again, but never those that it missed.
#[test]
fn a_follower_that_lacks_old_writes_stays_behind() {
    let run = Run::judge("missed-writes");
    assert_eq!(run.symptoms(), [Symptom::StaysBehind]);
    assert_eq!(run.cell().trials[0].record.read_back.unwrap().lost, 0);
    run.assert_snapshots();
}

/// Every request takes 200 ms, and the eight clients often send no write for more than a second.
#[test]
fn a_time_in_which_nobody_asked_is_no_outage() {
    let run = Run::judge("rare-writes");
    assert_eq!(run.bounds(), [Inside]);
    assert_within(run.ratio(0), 190.0..300.0);
    run.assert_snapshots();
}

/// The limit holds up each snapshot of Redis, which still uses as much CPU time as before.
#[test]
fn a_fault_is_felt_if_the_server_waits_and_keeps_up() {
    let run = Run::judge("throttled-snapshots");
    assert_eq!(run.bounds(), [Inside]);
    run.assert_snapshots();
}

/// Redis answers every request as soon as its pause is over, and about 20 arrive in a second.
#[test]
fn chance_in_the_arrivals_is_no_harm() {
    let run = Run::judge("random-arrivals");
    assert_eq!((run.bounds(), run.absences()), (vec![Inside], vec![Inside]));
    run.assert_snapshots();
}

/// The primary refuses writes while a replica is paused. The other replica answers once a second, as it always does.
#[test]
fn the_answer_quotes_the_server_and_blames_no_healthy_replica() {
    let run = Run::judge("refusing-primary");
    assert_eq!((run.bounds(), run.causes()), (vec![Outside], vec![]));
    assert!(answer(&run).contains("most common error was \"NOREPLICAS"));
    run.assert_snapshots();
}
