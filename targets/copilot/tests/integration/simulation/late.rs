//! Two slow replicas leave no fast quorum. That costs the regular path and no timer, and only while they are slow.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast::Rng;
use depfast_copilot::{Durability, ReplicaId, Timing};
use testkit::sim::pick;

use super::cluster::{Memory, Setup};
use super::scene::{COPILOT, PILOT, Scene, millis};

const SEEDS: u64 = 4;

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// The victims are 40 ms away.
    Far,
    /// The victims are stopped for 950 ms of every second.
    Stopped,
}

#[derive(Clone, Copy, Debug)]
enum Victims {
    Followers,
    PilotAndFollower,
}

#[derive(Debug)]
struct Seen {
    /// The writes that were answered during the fault.
    writes: usize,
    /// The rounds of the regular path for a hundred writes, before the fault and after it.
    regular_before: usize,
    regular_after: usize,
}

/// Runs the scene for a while, and counts the rounds of the regular path for a hundred writes.
fn regular_rounds(scene: &Scene) -> usize {
    let waits = Rc::new(Cell::new(0));
    let counted = Rc::clone(&waits);
    scene.sim.on_wait(move |_, label| {
        counted.set(counted.get() + usize::from(label == "majority of acceptances"));
    });
    let (writes, _) = scene.run(millis(500));
    // A round waits for its quorum and for its timer under one label.
    waits.get() / 2 * 100 / writes
}

fn live(seed: u64, fault: Fault, victims: Victims, fast_path: Duration) -> Seen {
    let mut rng = Rng::new(seed);
    let durability = pick(&mut rng, &[Durability::Memory, Durability::Fsync]);
    let mut setup = Setup::new(pick(&mut rng, &[5, 5, 7]), durability, Memory::Long);
    setup.timing.fast_path = fast_path;
    let (prompt, other) = pick(&mut rng, &[(PILOT, COPILOT), (COPILOT, PILOT)]);
    let followers = pick(&mut rng, &[[3, 4], [4, 5], [5, 3]]).map(ReplicaId);
    let victims = match victims {
        Victims::Followers => followers,
        Victims::PilotAndFollower => [other, followers[0]],
    };
    let scene = Scene::seeded(seed, setup);
    scene.load(prompt, pick(&mut rng, &[1, 1, 3]));
    scene.run(rng.duration(&(millis(20)..millis(120))));
    let regular_before = regular_rounds(&scene);
    let mut writes = 0;
    for _second in 0..2 {
        for victim in victims {
            match fault {
                Fault::Far => scene.slow(victim, millis(40)),
                Fault::Stopped => scene.sim.pause(victim, millis(950)),
            }
        }
        writes += scene.run(millis(1000)).0;
    }
    scene.sim.reset_links();
    scene.run(millis(200));
    let regular_after = regular_rounds(&scene);
    scene.check_kept();
    Seen {
        writes,
        regular_before,
        regular_after,
    }
}

fn expect_no_waiting(fault: Fault, victims: Victims) {
    for seed in 0..SEEDS {
        let seen = live(seed, fault, victims, Timing::default().fast_path);
        // Pilots without a timer show what the regular path alone costs, and serve as the baseline for a group that
        // never leaves it.
        let hasty = live(seed, fault, victims, Duration::ZERO);
        let both = format!("seed {seed}, {victims:?} {fault:?}: {seen:?}, no timer: {hasty:?}");
        println!("{both}");
        assert!(seen.writes * 10 > hasty.writes * 9, "pilots wait: {both}");
        assert!(
            seen.regular_after < seen.regular_before + hasty.regular_after / 4,
            "pilots stay on the regular path: {both}"
        );
    }
}

#[test]
fn two_far_followers_are_not_waited_for() {
    expect_no_waiting(Fault::Far, Victims::Followers);
}

#[test]
fn two_stopped_followers_are_not_waited_for() {
    expect_no_waiting(Fault::Stopped, Victims::Followers);
}

#[test]
fn a_far_pilot_and_follower_are_not_waited_for() {
    expect_no_waiting(Fault::Far, Victims::PilotAndFollower);
}

#[test]
fn a_stopped_pilot_and_follower_are_not_waited_for() {
    expect_no_waiting(Fault::Stopped, Victims::PilotAndFollower);
}
