//! Tests of the log file under crashes, compactions and disk faults.

use std::time::Duration;

use depfast::sim::DiskFault;
use depfast_copilot::core::{PilotRole, ViewState};
use depfast_copilot::{Copilot, Durability, ReplicaId};

use super::cluster::Memory;
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, flushing_in, millis};

/// A change that a replica has made and not flushed.
#[derive(Clone, Copy, Debug)]
enum Unflushed {
    Vote,
    Acceptance,
    Promise,
    ViewPromise,
    Decision,
}

impl Unflushed {
    fn is_in(self, copilot: &Copilot) -> bool {
        if copilot.is_durable() {
            return false;
        }
        copilot.inspect(|core, _| {
            PilotRole::BOTH.into_iter().any(|role| {
                let log = core.log(role);
                let ViewState { current, promised } = core.view_state(role);
                let mut open = log.executed().until(log.last()).filter_map(|i| log.get(i));
                match self {
                    Self::Vote => open.any(|entry| entry.vote.is_some()),
                    Self::Acceptance => open.any(|entry| entry.accepted.is_some()),
                    Self::Promise => {
                        open.any(|entry| entry.promised.is_some_and(|ballot| ballot.round > 0))
                    }
                    Self::ViewPromise => *promised > current.name(),
                    Self::Decision => log.committed() > log.executed(),
                }
            })
        })
    }
}

/// A replica crashes during the write of a change, which is randomly lost, torn or kept.
#[test]
fn tolerates_the_loss_of_any_unflushed_change() {
    for unflushed in [
        Unflushed::Vote,
        Unflushed::Acceptance,
        Unflushed::Promise,
        Unflushed::ViewPromise,
        Unflushed::Decision,
    ] {
        let scene = Scene::durable(3);
        scene.load(FOLLOWER, 4);
        scene.load(COPILOT, 4);
        scene.run(millis(100));
        match unflushed {
            Unflushed::Promise | Unflushed::Acceptance => {
                // The entries that the pilot leaves undecided are taken over.
                let undecided = || {
                    let known = scene
                        .replica(COPILOT)
                        .inspect(|core, _| core.log(PilotRole::Pilot).known());
                    scene
                        .replica(PILOT)
                        .inspect(|core, _| !core.is_decided(PilotRole::Pilot, known))
                };
                assert!(scene.sim.run_until(Duration::from_secs(1), undecided));
                scene.cluster.crash(PILOT);
            }
            Unflushed::ViewPromise => scene.cluster.crash(PILOT),
            Unflushed::Vote | Unflushed::Decision => {}
        }
        let met = scene.sim.run_until(Duration::from_secs(5), || {
            unflushed.is_in(&scene.replica(FOLLOWER))
        });
        assert!(met, "an unflushed {unflushed:?} is never met");
        scene.cluster.crash(FOLLOWER);
        scene.run(millis(50));
        scene.cluster.start_replica(FOLLOWER);
        scene.run(Duration::from_secs(3));
        scene.expect_served(millis(500), 200, millis(60), &format!("{unflushed:?}"));
        scene.check_kept();
    }
}

#[test]
fn compaction_keeps_the_log_file_short_and_complete() {
    let scene = Scene::with(3, Durability::Fsync, Memory::Short);
    scene.load(FOLLOWER, 4);
    scene.run(Duration::from_secs(5));
    for id in scene.cluster.ids.clone() {
        let replaced = scene.replica(id).compactions();
        assert!(replaced > 10, "{id} replaced its file {replaced} times");
    }
    // The power fails at arbitrary points of the compactions.
    for round in 0..30 {
        for id in scene.cluster.ids.clone() {
            scene.cluster.crash(id);
        }
        for id in scene.cluster.ids.clone() {
            scene.cluster.start_replica(id);
        }
        scene.sim.run_for(millis(2500));
        scene.check_kept();
        scene.load([PILOT, COPILOT, FOLLOWER][round % 3], 2);
        scene.run(millis(300 + 7 * round as u64));
    }
}

/// A replica that lagged too far installs a peer's snapshot, and stores it on its own disk.
#[test]
fn a_received_snapshot_is_kept() {
    let scene = Scene::with(3, Durability::Fsync, Memory::Short);
    scene.load(COPILOT, 4);
    scene.run(millis(200));
    scene.sim.partition(&[FOLLOWER]);
    scene.run(Duration::from_secs(2));
    let applied = |id: ReplicaId| scene.replica(id).inspect(|_, machine| machine.applied);
    let (before, others) = (applied(FOLLOWER), applied(PILOT));
    assert!(others > before + 500, "{before} of {others}");
    scene.sim.partition(&[]);
    let is_back = || applied(FOLLOWER) >= others && scene.replica(FOLLOWER).is_durable();
    assert!(scene.sim.run_until(Duration::from_secs(20), is_back));

    scene.cluster.crash(FOLLOWER);
    scene.sim.partition(&[FOLLOWER]);
    scene.cluster.start_replica(FOLLOWER);
    scene.sim.run_for(millis(500));
    let kept = applied(FOLLOWER);
    assert!(kept >= others, "{kept} of {others} after a restart, alone");
    scene.sim.partition(&[]);
    scene.run(Duration::from_secs(2));
    scene.check_kept();
}

/// A pilot whose disk has become slow reports an alert, and the other replicas report none.
#[test]
fn a_slow_disk_raises_an_alert() {
    let scene = Scene::durable(3);
    scene.load(FOLLOWER, 4);
    scene.run(Duration::from_secs(3));
    let alerts = |id| scene.ask(id, &["DF.ALERTS"]).unwrap();
    for id in scene.cluster.ids.clone() {
        assert!(alerts(id).contains("\"total\":0"), "{}", alerts(id));
    }
    let slow = flushing_in(millis(80)..millis(100));
    scene.sim.set_disk_speed(PILOT, slow);
    scene.run(Duration::from_secs(5));
    let told = alerts(PILOT);
    assert!(told.contains("log flush"), "{told}");
    for id in [COPILOT, FOLLOWER] {
        assert!(alerts(id).contains("\"total\":0"), "{}", alerts(id));
    }
    scene.check();
}

/// All three flush their votes at the same time. The decision is on no disk when the power fails.
#[test]
fn a_unanimous_write_takes_one_flush_and_any_two_replicas_recover_it() {
    let ids = [PILOT, COPILOT, FOLLOWER];
    for absent in ids {
        let scene = Scene::durable(3);
        for id in ids {
            scene
                .sim
                .set_disk_speed(id, flushing_in(millis(5)..Duration::from_micros(5100)));
        }
        let session = scene.session(PILOT);
        let began = scene.sim.now();
        let answer = scene.ask_on(&session, &["DF.DO", "1", "SET", "k", "v"]);
        let took = scene.sim.now() - began;
        assert!(answer.is_some() && took < millis(10), "{took:?}");
        assert!(
            scene
                .replica(PILOT)
                .inspect(|core, _| core.has_unlogged_changes())
        );
        for id in ids {
            scene.cluster.crash(id);
        }
        let back = ids.into_iter().filter(|id| *id != absent);
        back.clone().for_each(|id| scene.cluster.start_replica(id));
        scene.run(Duration::from_secs(4));
        for id in back {
            assert_eq!(scene.ask(id, &["GET", "k"]).as_deref(), Some("v"));
        }
    }
}

#[test]
fn full_disks_refuse_writes_until_there_is_space() {
    let scene = Scene::with(3, Durability::Fsync, Memory::Short);
    let set_all = |fault| {
        for id in &scene.cluster.ids {
            scene.sim.set_disk_fault(*id, fault);
        }
    };
    // A member whose disk is full refuses its own clients, so each member has some.
    scene.cluster.ids.iter().for_each(|id| scene.load(*id, 2));
    scene.run(millis(50));
    set_all(DiskFault::Full);
    scene.run(millis(2000));
    // The group stops when two logs have used up their room, which may leave some to the third.
    let is_full = |id: &&_| scene.ask(**id, &["INFO"]).unwrap().contains("disk_full:1");
    let full = Vec::from_iter(scene.cluster.ids.iter().filter(is_full));
    assert!(full.len() >= 2, "{full:?}");
    for id in full {
        let refusal = scene.ask(*id, &["SET", "k", "v"]).unwrap();
        assert!(refusal.starts_with("-MISCONF"), "{refusal}");
    }
    set_all(DiskFault::None);
    scene.run(millis(300));
    assert_eq!(scene.ask(FOLLOWER, &["SET", "k", "v"]).unwrap(), "OK");
    for id in &scene.cluster.ids {
        scene.cluster.crash(*id);
        scene.cluster.start_replica(*id);
    }
    scene.run(millis(100));
    scene.check_kept();
}

#[test]
fn compacts_once_each_time_that_the_log_has_grown() {
    let scene = Scene::durable(3);
    let value = "x".repeat(16 << 10);
    let mut writes_since = 0;
    while writes_since < 20 {
        scene.ask(PILOT, &["SET", "k", &value]).unwrap();
        writes_since += u32::from(scene.replica(PILOT).compactions() > 0);
    }
    assert_eq!(scene.replica(PILOT).compactions(), 1);
}
