//! A replica that is far behind catches up despite slow peers, interruptions, and a role of its own.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast_copilot::config::Sizes;
use depfast_copilot::{Durability, ReplicaId};
use kv::ReplicaRole;

use super::cluster::{Memory, Setup};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, flushing_in, millis};

/// Each key is one piece of a snapshot.
const KEYS: usize = 300;
const RECOVERIES: u64 = 4;

/// A group whose last member has been cut off while all keys were written.
fn lagging(size: u32) -> (Scene, ReplicaId) {
    let setup = Setup {
        sizes: Sizes {
            piece_bytes: 1,
            recoveries: RECOVERIES,
            ..Sizes::default()
        },
        log_memory: 4 << 10,
        ..Setup::new(size, Durability::Fsync, Memory::Long)
    };
    let (scene, late) = (Scene::seeded(7, setup), ReplicaId(size));
    scene.sim.partition(&[late]);
    for key in 0..KEYS {
        scene
            .ask(COPILOT, &["SET", &key.to_string(), &"v".repeat(200)])
            .unwrap();
    }
    scene.run(millis(200));
    (scene, late)
}

/// How long a replica takes to get all keys, while the group goes on writing.
fn time_to_catch_up(scene: &Scene, late: ReplicaId) -> Duration {
    let began = scene.sim.now();
    while scene
        .replica(late)
        .inspect(|_, machine| machine.store.len())
        < KEYS
    {
        assert!(scene.sim.now() - began < millis(60_000), "it stays behind");
        let stream = scene.cluster.connect(COPILOT).unwrap();
        scene.ask_within(millis(10), &stream, &["SET", "0", "v"]);
        scene.run(millis(20));
    }
    scene.sim.now() - began
}

fn count_waits(scene: &Scene, id: ReplicaId, label: &'static str) -> Rc<Cell<usize>> {
    let count = Rc::<Cell<usize>>::default();
    let counted = Rc::clone(&count);
    scene.sim.on_wait(move |node, found| {
        counted.set(counted.get() + usize::from((node, found) == (id, label)));
    });
    count
}

/// Reconnects a replica, and returns when a part of its snapshot has arrived.
fn begin_transfer(scene: &Scene, late: ReplicaId) -> Rc<Cell<usize>> {
    let waits = count_waits(scene, late, "snapshot");
    scene.sim.restore();
    assert!(scene.sim.run_until(millis(1000), || waits.get() > KEYS / 2));
    assert_eq!(
        scene
            .replica(late)
            .inspect(|_, machine| machine.store.len()),
        0
    );
    waits
}

#[test]
fn a_peer_with_a_slow_disk_does_not_delay_catching_up() {
    for slow in [PILOT, COPILOT, FOLLOWER] {
        let (scene, late) = lagging(5);
        scene
            .sim
            .set_disk_speed(slow, flushing_in(millis(100)..millis(101)));
        scene.sim.restore();
        let took = time_to_catch_up(&scene, late);
        assert!(took < millis(1000), "{slow}: {took:?}");
    }
}

#[test]
fn a_source_that_becomes_slow_is_given_up() {
    let given_up = [PILOT, COPILOT].map(|slow| {
        let (scene, late) = lagging(3);
        begin_transfer(&scene, late);
        scene.slow(slow, millis(50));
        let took = time_to_catch_up(&scene, late);
        assert!(took < millis(3000), "{slow}: {took:?}");
        scene.sim.marks().contains_key("slow sources given up")
    });
    assert_ne!(given_up[0], given_up[1], "one of them is the source");
}

#[test]
fn an_interrupted_transfer_resumes() {
    let [undisturbed, interrupted] = [0, 10_000].map(|outage| {
        let (scene, late) = lagging(3);
        let waits = begin_transfer(&scene, late);
        scene.sim.partition(&[late]);
        scene.run(millis(outage));
        scene.sim.restore();
        time_to_catch_up(&scene, late);
        scene.check();
        waits.get()
    });
    assert!(
        interrupted < undisturbed + KEYS / 10,
        "{interrupted} and {undisturbed} waits"
    );
}

#[test]
fn a_lagging_pilot_recovers_few_entries_at_a_time() {
    let (scene, late) = lagging(3);
    scene.cluster.crash(PILOT);
    scene.slow(late, millis(5));
    let attempts = count_waits(&scene, late, "own promise");
    scene.sim.restore();
    assert!(
        scene
            .sim
            .run_until(millis(3000), || scene.role(late) == ReplicaRole::Pilot)
    );
    scene.run(millis(5));
    assert_eq!(attempts.get() as u64, RECOVERIES);
    time_to_catch_up(&scene, late);
    assert_eq!(scene.ask(late, &["DBSIZE"]), Some(KEYS.to_string()));
    scene.check();
}
