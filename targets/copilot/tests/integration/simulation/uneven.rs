//! A slow pilot whose messages reach one replica much later than the other, as when TCP holds one of its connections
//! up. Dependencies on its entries then arrive from another replica before the entries themselves do.

use std::collections::BTreeSet;
use std::time::Duration;

use depfast_copilot::ReplicaId;
use depfast_copilot::core::{Index, PilotRole};

use super::pairs::{CLIENTS, Pair};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, delayed, flushing_in, millis};

const SESSIONS: u64 = 6;

/// Starts clients that ask both pilots. The returned closure runs the scene for a number of milliseconds, and counts
/// their answers.
fn load(scene: &Scene) -> impl Fn(u64) -> u64 {
    let pairs = Vec::from_iter((1..=SESSIONS).map(|session| Pair::start(scene, session)));
    move |time| {
        let before: u64 = pairs.iter().map(Pair::answered).sum();
        scene.run(millis(time));
        pairs.iter().map(Pair::answered).sum::<u64>() - before
    }
}

/// Delays the victim's outgoing messages, and those to `late` much more.
fn make_uneven(scene: &Scene, victim: ReplicaId, late: ReplicaId) {
    for to in [PILOT, COPILOT, FOLLOWER, CLIENTS] {
        let delay = millis(if to == late { 800 } else { 40 });
        scene.sim.set_link(victim, to, delayed(delay));
    }
}

/// The other pilot is kept waiting by entry after entry, and soon waits less.
#[test]
fn unevenly_delayed_messages_do_not_block_clients() {
    for (victim, other) in [(PILOT, COPILOT), (COPILOT, PILOT)] {
        for late in [other, FOLLOWER] {
            let scene = Scene::new(3);
            let answered = load(&scene);
            answered(200);
            let undisturbed = answered(1000);
            make_uneven(&scene, victim, late);
            answered(200);
            let slow = answered(1000);
            let seen =
                format!("{victim} slow, to {late} very slow: {slow} commands, else {undisturbed}");
            println!("{seen}");
            assert!(slow > undisturbed / 2, "{seen}");
            scene.sim.reset_links();
            scene.run(millis(2000));
            scene.check();
        }
    }
}

/// Runs the scene, and returns the number of entries that takeovers decide in that time.
fn taken_over(scene: &Scene, time: u64) -> usize {
    let mut found = BTreeSet::new();
    for _ in 0..time {
        scene.sim.run_for(millis(1));
        scene.replica(FOLLOWER).inspect(|core, _| {
            for role in PilotRole::BOTH {
                let log = core.log(role);
                let is_taken_over = |index: &Index| {
                    let entry = log.get(*index).filter(|entry| entry.commit.is_some());
                    let accepted = entry.and_then(|entry| entry.accepted.as_ref());
                    accepted.is_some_and(|(ballot, _)| ballot.round > 0)
                };
                let known = log.base().until(log.known()).filter(is_taken_over);
                found.extend(known.map(|index| (role, index)));
            }
        });
    }
    found.len()
}

/// A pilot that has recovered from being slow is waited for again, even with realistic flush times.
#[test]
fn a_recovered_pilot_decides_its_own_entries_again() {
    let scene = Scene::durable(3);
    for id in [PILOT, COPILOT, FOLLOWER] {
        let flush = Duration::from_micros(500)..Duration::from_micros(1500);
        scene.sim.set_disk_speed(id, flushing_in(flush));
    }
    let _pairs: Vec<_> = (1..=SESSIONS)
        .map(|session| Pair::start(&scene, session))
        .collect();
    let at_first = taken_over(&scene, 1000);
    make_uneven(&scene, PILOT, COPILOT);
    let slow = taken_over(&scene, 2000);
    scene.sim.reset_links();
    let after = taken_over(&scene, 1000);
    let at_last = taken_over(&scene, 2000);
    println!(
        "{at_first} entries taken over at first, {slow} entries taken over of a slow pilot, {after} soon after, {at_last} at last"
    );
    assert!(slow > 20, "{slow} entries taken over of a slow pilot");
    assert!(at_last < 20, "{at_last} entries are taken over for nothing");
    scene.check();
}

/// The other pilot receives the slow pilot's proposals long before the slow one has flushed them and can decide them.
#[test]
fn a_pilot_with_a_slow_disk_keeps_nobody_waiting() {
    for (victim, flush) in [PILOT, COPILOT]
        .into_iter()
        .flat_map(|id| [(id, 4), (id, 50)])
    {
        let scene = Scene::durable(3);
        let answered = load(&scene);
        let undisturbed = answered(500);
        let speed = flushing_in(millis(flush)..millis(flush + 1));
        scene.sim.set_disk_speed(victim, speed);
        let slow = answered(500);
        let seen = format!("{victim} flushes in {flush} ms: {slow} commands, else {undisturbed}");
        println!("{seen}");
        assert!(slow > undisturbed / 2, "{seen}");
        scene.check();
    }
}
