//! Tests that a placeholder does not lose an entry that an earlier pilot has acknowledged.

use std::time::Duration;

use depfast::sim::DiskSpeed;
use depfast_copilot::core::{PilotRole, Vote};
use depfast_copilot::{Durability, Mutation};
use testkit::sim::outcome;

use super::cluster::{Memory, Setup};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, flushing_in, millis};

/// The follower misses a write, succeeds the pilot and restarts twice. Fails if the write is lost; otherwise says whether the
/// follower has put a placeholder on its entry, which needs the follower to lose its first flush as pilot.
fn a_lagging_successor_restarts_twice(
    seed: u64,
    mutation: Option<Mutation>,
) -> Result<bool, String> {
    let setup = Setup::new(3, Durability::Fsync, Memory::Long);
    let scene = Scene::seeded(seed, Setup { mutation, ..setup });
    let (sim, role) = (&scene.sim, PilotRole::Pilot);
    let session = scene.session(PILOT);
    scene.run(millis(300));

    // Only the copilot votes, and it never hears the decision.
    sim.partition(&[FOLLOWER]);
    let (cutting, env) = (sim.clone(), sim.env());
    sim.on_wait(move |node, label| {
        if (node, label) == (PILOT, "decision") {
            let sim = cutting.clone();
            env.spawn(async move { sim.cut(PILOT, COPILOT) });
        }
    });
    let answer = scene.ask_on(&session, &["DF.DO", "1", "SET", "k", "v"]);
    assert_eq!(answer.as_deref(), Some("OK"));
    let index = (scene.replica(PILOT)).inspect(|core, _| core.log(role).committed());
    scene.cluster.crash(PILOT);
    sim.restore();

    sim.set_disk_speed(FOLLOWER, flushing_in(millis(30)..millis(31)));
    let copilot = scene.replica(COPILOT);
    let successor = || copilot.inspect(|core, _| core.view_state(role).current.pilot);
    assert!(sim.run_until(Duration::from_secs(5), || successor() == FOLLOWER));
    sim.set_disk_speed(FOLLOWER, DiskSpeed::default());
    // After the first restart the follower learns of its own view from a heartbeat.
    for _ in 0..2 {
        scene.cluster.start_replica(FOLLOWER);
        scene.run(millis(300));
    }
    let has_placeholder = scene.replica(FOLLOWER).inspect(|core, _| {
        let vote = core
            .log(role)
            .get(index)
            .and_then(|entry| entry.vote.as_ref());
        vote.is_some_and(Vote::is_placeholder)
    });

    scene.run(Duration::from_secs(4));
    match scene.ask(COPILOT, &["GET", "k"]).as_deref() {
        Some("v") => Ok(has_placeholder),
        other => Err(format!("the write is lost: {other:?}")),
    }
}

#[test]
fn an_acknowledged_write_survives_two_restarts_of_a_lagging_successor() {
    let mut placeholders = 0;
    for seed in 0..20 {
        let has_placeholder = a_lagging_successor_restarts_twice(seed, None).unwrap();
        let mistake = Some(Mutation::CountPlaceholders);
        let mistaken = outcome(|| a_lagging_successor_restarts_twice(seed, mistake));
        assert_eq!(mistaken.is_err(), has_placeholder, "{seed}: {mistaken:?}");
        placeholders += u32::from(has_placeholder);
    }
    assert!(placeholders > 0, "the situation never came about");
}
