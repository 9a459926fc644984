//! A paused peer or a stalled disk costs a bounded amount of memory, and loses no acknowledged write.

use std::cell::Cell;
use std::rc::Rc;

use depfast::sim::DiskSpeed;
use depfast_copilot::core::{Entry, PilotRole};
use depfast_copilot::message::SUBMIT;
use depfast_copilot::{Copilot, Durability, ReplicaId};
use testkit::sim::ask;

use super::cluster::{Memory, Setup, describe, is_healed};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, flushing_in, millis};

const LIMIT: usize = 64 << 10;
const WRITES: usize = 200;

/// The bytes of the executed entries in the larger log of a replica.
pub(crate) fn retained(replica: &Copilot) -> usize {
    let [pilot, copilot] = PilotRole::BOTH.map(|role| {
        replica.inspect(|core, _| {
            let log = core.log(role);
            let kept = log.base().until(log.executed());
            kept.filter_map(|index| log.get(index))
                .map(Entry::bytes)
                .sum()
        })
    });
    usize::max(pilot, copilot)
}

fn limited_group() -> Scene {
    let setup = Setup {
        log_memory: LIMIT,
        disk_backlog: LIMIT as u64,
        ..Setup::new(3, Durability::Fsync, Memory::Long)
    };
    Scene::seeded(42, setup)
}

fn value(key: usize) -> String {
    format!("{key:02048}")
}

/// Writes several times the limit, in far fewer entries than a log may keep.
fn write_all(scene: &Scene) {
    for key in 0..WRITES {
        let answer = scene.ask(COPILOT, &["SET", &key.to_string(), &value(key)]);
        assert_eq!(answer.as_deref(), Some("OK"));
    }
    scene.sim.run_for(millis(200));
}

fn expect_caught_up(scene: &Scene, id: ReplicaId) {
    let healed = scene.cluster.run_until(millis(20_000), is_healed);
    assert!(healed, "{}", describe(&scene.cluster));
    for key in 0..WRITES {
        assert_eq!(scene.ask(id, &["GET", &key.to_string()]), Some(value(key)));
    }
    scene.check();
}

#[test]
fn entries_for_a_silent_follower_are_bounded_by_bytes() {
    let scene = limited_group();
    scene.sim.partition(&[FOLLOWER]);
    write_all(&scene);
    for id in [PILOT, COPILOT] {
        let kept = retained(&scene.replica(id));
        assert!(
            (LIMIT / 2..=LIMIT).contains(&kept),
            "{id} keeps {kept} bytes"
        );
    }
    scene.sim.restore();
    expect_caught_up(&scene, FOLLOWER);
}

#[test]
fn records_for_a_stalled_disk_are_bounded_by_bytes() {
    for victim in [FOLLOWER, PILOT] {
        let scene = limited_group();
        let stalled = flushing_in(millis(5000)..millis(5001));
        scene.sim.set_disk_speed(victim, stalled);
        write_all(&scene);
        let waiting = scene.replica(victim).backlog() as usize;
        assert!(
            (LIMIT..2 * LIMIT).contains(&waiting),
            "{waiting} bytes wait at {victim}"
        );
        scene.sim.set_disk_speed(victim, DiskSpeed::default());
        expect_caught_up(&scene, victim);
    }
}

#[test]
fn commands_for_silent_pilots_are_bounded_by_bytes() {
    let scene = Scene::new(3);
    scene.sim.partition(&[FOLLOWER]);
    let mebibyte = Rc::new("x".repeat(1 << 20));
    let (answered, submitted) = (Rc::new(Cell::new(0)), Rc::new(Cell::new(0)));
    let counted = Rc::clone(&submitted);
    scene.sim.on_send(move |message| {
        counted.set(counted.get() + message.body.len() * usize::from(message.method == SUBMIT));
    });
    for _ in 0..10 {
        let stream = scene.cluster.connect(FOLLOWER).unwrap();
        let (value, answered) = (Rc::clone(&mebibyte), Rc::clone(&answered));
        scene.sim.env().spawn(async move {
            assert_eq!(ask(&stream, &["SET", "k", &value]).await.unwrap(), "OK");
            answered.set(answered.get() + 1);
        });
    }
    scene.sim.run_for(millis(3000));
    let to_each_pilot = submitted.get() / 2;
    assert!(
        (2 << 20..=4 << 20).contains(&to_each_pilot),
        "{to_each_pilot} bytes"
    );
    scene.sim.restore();
    assert!(scene.sim.run_until(millis(3000), || answered.get() == 10));
}

#[test]
fn entries_behind_a_gap_are_bounded_by_bytes() {
    let mut setup = Setup::new(3, Durability::Fsync, Memory::Long);
    setup.sizes.gap_bytes = LIMIT;
    let scene = Scene::seeded(42, setup);
    scene.sim.partition(&[FOLLOWER]);
    write_all(&scene);
    // The follower hears the pilots again, but cannot ask for what it has missed.
    scene.sim.restore();
    for pilot in [PILOT, COPILOT] {
        scene.sim.cut(FOLLOWER, pilot);
    }
    for key in 0..WRITES {
        scene
            .ask(COPILOT, &["SET", &key.to_string(), &value(key)])
            .unwrap();
        scene.sim.run_for(millis(20));
    }
    let kept: usize = scene.replica(FOLLOWER).inspect(|core, _| {
        let entries = PilotRole::BOTH
            .into_iter()
            .flat_map(|role| core.log(role).open());
        entries.map(Entry::bytes).sum()
    });
    assert!(kept < 2 * LIMIT, "the follower keeps {kept} bytes");
    // The group now needs the follower's votes.
    scene.sim.restore();
    scene.cluster.crash(PILOT);
    assert_eq!(
        scene.ask(COPILOT, &["SET", "k", "v"]).as_deref(),
        Some("OK")
    );
    scene.cluster.start_missing();
    expect_caught_up(&scene, FOLLOWER);
}

#[test]
fn a_follower_catches_up_although_the_log_limit_is_exceeded_during_its_snapshot() {
    let setup = Setup {
        log_memory: LIMIT,
        ..Setup::new(3, Durability::Fsync, Memory::Long)
    };
    let scene = Scene::seeded(42, setup);
    scene.sim.partition(&[FOLLOWER]);
    let large = "x".repeat(64 << 10);
    for key in 0..400 {
        scene
            .ask(PILOT, &["SET", &key.to_string(), &large])
            .unwrap();
    }
    scene.sim.run_for(millis(200));
    scene.slow(FOLLOWER, millis(10));
    // The follower misses some proposals during every transfer, so it has to ask for their decisions afterwards.
    let write_with_losses = |rounds| {
        for _ in 0..rounds {
            scene.sim.cut(COPILOT, FOLLOWER);
            for _ in 0..4 {
                scene.ask(COPILOT, &["SET", "k", &value(0)]).unwrap();
                scene.sim.run_for(millis(25));
                scene.sim.restore();
            }
        }
    };
    write_with_losses(150);
    let pieces = Rc::new(Cell::new(0));
    let counted = Rc::clone(&pieces);
    scene.sim.on_wait(move |_, label| {
        counted.set(counted.get() + u32::from(label == "snapshot"));
    });
    write_with_losses(30);
    assert_eq!(pieces.get(), 0, "the follower still fetches snapshots");
    assert!(scene.cluster.run_until(millis(1000), is_healed));

    // The usual limit applies again when the follower stops asking.
    scene.sim.partition(&[FOLLOWER]);
    write_all(&scene);
    scene.sim.run_for(millis(3000));
    assert!(retained(&scene.replica(PILOT)) <= LIMIT);
}
