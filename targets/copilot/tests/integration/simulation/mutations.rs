//! Tests that each invariant of single entries detects the violation that it is meant for.

use std::time::Duration;

use depfast::sim::DiskSpeed;
use depfast_copilot::core::PilotRole;
use depfast_copilot::{Durability, Mutation, ReplicaId};
use testkit::sim::outcome;

use super::cluster::{Memory, Setup};
use super::invariants::Invariants;
use super::life::live;
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, flushing_in, millis};

/// Checks that one of the first seeds detects `mutation`, with a message that contains `what`.
fn expect_caught(mutation: Mutation, what: &str) {
    let seeds = 0..100;
    let mut found =
        seeds.filter_map(|seed| Some((seed, outcome(|| live(seed, Some(mutation))).err()?)));
    let caught = found.find(|(_, violation)| violation.contains(what));
    let (seed, violation) = caught.expect("the mistake is noticed");
    println!("{mutation:?} is caught by seed {seed}: {violation}");
}

/// This violates I2, which allows one value per entry and ballot.
#[test]
fn two_values_at_one_ballot_are_caught() {
    expect_caught(Mutation::AcceptTwoValues, "another one");
}

/// This violates I4, by which every recovery must choose the decided value.
#[test]
fn a_fast_path_without_agreement_is_caught() {
    expect_caught(Mutation::CountEveryVote, "is not final");
}

/// This violates I9, by which a pilot takes only one of the two paths.
#[test]
fn the_fast_path_after_the_regular_one_is_caught() {
    expect_caught(Mutation::FastAfterAccept, "is not final");
}

/// The copilot's entries reach nobody but the pilot, which does not wait for them. Then the copilot dies, and its
/// successor begins before them.
fn entries_that_only_the_pilot_knew(
    seed: u64,
    mutation: Option<Mutation>,
) -> Result<Invariants, String> {
    let setup = Setup::new(5, Durability::Memory, Memory::Long);
    let scene = Scene::seeded(seed, Setup { mutation, ..setup });
    let mut invariants = Invariants::default();
    scene.load(PILOT, 4);
    let followers = [3, 4, 5].map(ReplicaId);
    for follower in followers {
        scene.sim.cut(COPILOT, follower);
    }
    for _ in 0..20 {
        scene.run(millis(5));
        invariants.check(&scene.cluster)?;
    }
    scene.cluster.crash(COPILOT);
    // The successor finds a majority without the pilot.
    scene.slow(PILOT, millis(20));
    for _ in 0..400 {
        scene.run(millis(10));
        invariants.check(&scene.cluster)?;
    }
    scene.run(Duration::from_secs(1));
    invariants.check_all(&scene.cluster)?;
    Ok(invariants)
}

/// This violates I6, by which an eliminated dependency cannot get other commands.
#[test]
fn eliminating_an_entry_that_a_later_view_may_replace_is_caught() {
    let violation = (0..10).find_map(|seed| {
        let right = entries_that_only_the_pilot_knew(seed, None).unwrap();
        assert!(right.views() > 0, "somebody succeeds the copilot");
        entries_that_only_the_pilot_knew(seed, Some(Mutation::SeenByMajority)).err()
    });
    let violation = violation.expect("the mistake is noticed");
    assert!(
        violation.contains("a majority is said to have seen"),
        "{violation}"
    );
}

/// A write that only the pilots have voted for is acknowledged. Then the power fails, and the copilot stays away.
/// Returns whether its entry still holds it.
fn write_that_the_follower_missed(seed: u64, mutation: Option<Mutation>) -> bool {
    let setup = Setup::new(3, Durability::Fsync, Memory::Long);
    let scene = Scene::seeded(seed, Setup { mutation, ..setup });
    // Commands of a session go into the log of one pilot only.
    let session = scene.session(PILOT);
    scene.sim.partition(&[FOLLOWER]);
    let answer = scene.ask_on(&session, &["DF.DO", "1", "SET", "k", "v"]);
    assert_eq!(answer.as_deref(), Some("OK"));
    let index = scene
        .replica(PILOT)
        .inspect(|core, _| core.log(PilotRole::Pilot).executed());
    for id in [PILOT, COPILOT, FOLLOWER] {
        scene.cluster.crash(id);
    }
    scene.sim.partition(&[]);
    scene.cluster.start_replica(PILOT);
    scene.cluster.start_replica(FOLLOWER);
    scene.run(Duration::from_secs(4));
    scene.replica(FOLLOWER).inspect(|core, _| {
        core.decision(PilotRole::Pilot, index)
            .unwrap()
            .choice
            .value
            .is_some()
    })
}

#[test]
fn a_fast_decision_that_is_not_unanimous_needs_its_flush() {
    for seed in 0..5 {
        assert!(write_that_the_follower_missed(seed, None));
        assert!(!write_that_the_follower_missed(
            seed,
            Some(Mutation::NeverFlushDecisions)
        ));
    }
}

/// The pilot's proposal reaches only the follower, and is lost on its own disk. The restarted pilot votes on a conflicting
/// proposal of the copilot and dies. The other two recover its proposal.
fn proposal_that_its_pilot_lost(seed: u64, mutation: Option<Mutation>) -> Result<(), String> {
    let setup = Setup::new(3, Durability::Fsync, Memory::Long);
    let scene = Scene::seeded(seed, Setup { mutation, ..setup });
    let [to_pilot, to_copilot] = [PILOT, COPILOT].map(|id| scene.session(id));
    scene.run(millis(50));
    scene
        .sim
        .set_disk_speed(PILOT, flushing_in(millis(500)..millis(501)));
    scene.sim.partition(&[COPILOT]);
    // The pilot's second proposal must wait for the flush of its first one.
    for (stream, number) in [(&to_pilot, "1"), (&to_pilot, "2"), (&to_copilot, "3")] {
        let answer = scene.ask_within(millis(10), stream, &["DF.DO", number, "INCR", "n"]);
        assert_eq!(answer, None);
    }
    scene.cluster.crash(PILOT);
    scene.sim.set_disk_speed(PILOT, DiskSpeed::default());
    scene.sim.partition(&[FOLLOWER]);
    scene.cluster.start_replica(PILOT);
    scene.run(millis(800));
    if mutation.is_none() {
        Invariants::default().check(&scene.cluster)?;
    }
    scene.cluster.crash(PILOT);
    scene.sim.partition(&[]);
    scene.run(Duration::from_secs(4));
    Invariants::default().check_all(&scene.cluster)
}

#[test]
fn a_lost_proposal_is_caught() {
    expect_caught(Mutation::NoPlaceholder, "has lost what it proposed");
}

#[test]
fn a_proposal_that_is_sent_before_its_flush_needs_a_placeholder() {
    let violations = (0..10).filter_map(|seed| {
        proposal_that_its_pilot_lost(seed, None).unwrap();
        outcome(|| proposal_that_its_pilot_lost(seed, Some(Mutation::NoPlaceholder))).err()
    });
    let violations: Vec<_> = violations.collect();
    assert!(
        violations
            .iter()
            .any(|violation| violation.contains("neither depends on the other")),
        "{violations:?}"
    );
}
