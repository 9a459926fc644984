//! Scripted situations: slow followers, snapshots, full disks, membership changes, leadership transfer.

use std::time::Duration;

use depfast::sim::{DiskFault, Link};
use depfast_raft::ReplicaId;
use kv::Replica;

use super::cluster::{Setup, change_members, is_healed, is_member};
use super::scene::Scene;

const SECOND: Duration = Duration::from_secs(1);

impl Scene {
    pub(crate) fn term(&self) -> u64 {
        let statuses = self.cluster.statuses();
        statuses.iter().map(|status| status.term).max().unwrap()
    }

    /// Writes through the leader, retrying until the write succeeds.
    pub(crate) fn write(&mut self, value: u64) -> Result<(), String> {
        for _ in 0..100 {
            let leader = self.wait_for_leader()?;
            let answer = self.ask(leader, Some(value));
            self.until("an answer", |_| answer.get().is_some())?;
            if answer.get() == Some(true) {
                return Ok(());
            }
            self.run(Duration::from_millis(50))?;
        }
        Err(format!("{value} cannot be written"))
    }

    pub(crate) fn read(&mut self) -> Result<(), String> {
        let leader = self.wait_for_leader()?;
        let answer = self.ask(leader, None);
        self.until("a read", |_| answer.get() == Some(true))
    }

    /// Asks the leader to add or remove `id`, and waits until the change is complete.
    pub(crate) fn change(&mut self, id: ReplicaId) -> Result<(), String> {
        let leader = self.wait_for_leader()?;
        let was_member = is_member(&self.cluster, leader, id);
        let cluster = self.cluster.clone();
        self.sim.env().spawn(async move {
            change_members(cluster, leader, id).await;
        });
        self.until("the change", |cluster| {
            cluster
                .leader()
                .is_some_and(|leader| is_member(cluster, leader, id) != was_member)
        })?;
        self.until("agreement", is_healed)
    }
}

#[test]
fn a_slow_follower_deposes_nobody() {
    for size in [3, 5, 7] {
        let mut scene = Scene::new(1, &Setup::of(size));
        let leader = scene.wait_for_leader().unwrap();
        scene.write(1).unwrap();
        let (term, slow) = (scene.term(), scene.follower());
        let bad = Link {
            delay: Duration::from_millis(50)..SECOND,
            loss: 0.3,
            duplication: 0.1,
        };
        for id in scene.cluster.ids.clone() {
            scene.sim.set_link(slow, id, bad.clone());
            scene.sim.set_link(id, slow, bad.clone());
        }
        for value in 2..12 {
            scene.run(SECOND).unwrap();
            scene.write(value).unwrap();
        }
        // The follower is unreachable for a while, like a stopped process, and then returns.
        for value in 12..16 {
            scene.sim.partition(&[slow]);
            scene.run(SECOND).unwrap();
            scene.sim.partition(&[]);
            scene.write(value).unwrap();
        }
        assert_eq!((scene.cluster.leader(), scene.term()), (Some(leader), term));
    }
}

#[test]
fn a_follower_that_lags_too_far_gets_a_snapshot() {
    for size in [3, 5, 7] {
        let setup = Setup {
            snapshot_bytes: 2 << 10,
            ..Setup::of(size)
        };
        let mut scene = Scene::new(2, &setup);
        scene.wait_for_leader().unwrap();
        let away = scene.follower();
        scene.cluster.crash(away);
        for value in 1..200 {
            scene.write(value).unwrap();
        }
        scene.cluster.start_replica(away);
        scene.until("agreement", is_healed).unwrap();
        assert_eq!(scene.cluster.replica(away).installed(), 1);
        // A replica that is restarted begins with its own snapshot.
        for id in scene.cluster.ids.clone() {
            scene.cluster.crash(id);
            scene.cluster.start_replica(id);
        }
        scene.read().unwrap();
        scene.check_history().unwrap();
    }
}

#[test]
fn a_full_disk_of_the_leader_refuses_writes_and_serves_reads() {
    writes_are_refused_and_reads_served(|leader, id| id == leader);
}

#[test]
fn full_disks_of_a_majority_refuse_writes_and_serve_reads() {
    writes_are_refused_and_reads_served(|leader, id| id != leader);
}

/// Fills the disks of some members, and empties them.
fn writes_are_refused_and_reads_served(full: impl Fn(ReplicaId, ReplicaId) -> bool) {
    let mut scene = Scene::new(8, &Setup::of(3));
    scene.write(1).unwrap();
    let leader = scene.wait_for_leader().unwrap();
    let ids = scene.cluster.ids.clone();
    let full: Vec<_> = ids.into_iter().filter(|id| full(leader, *id)).collect();
    for id in &full {
        scene.sim.set_disk_fault(*id, DiskFault::Full);
    }
    let refused = (2..3000).any(|value| {
        let answer = scene.ask(leader, Some(value));
        scene
            .until("an answer", |_| answer.get().is_some())
            .unwrap();
        answer.get() == Some(false)
    });
    assert!(refused, "the disk has room");
    scene.read().unwrap();
    assert_eq!(scene.cluster.leader(), Some(leader), "it serves reads");
    for id in &full {
        scene.sim.set_disk_fault(*id, DiskFault::None);
    }
    scene.write(3000).unwrap();
    scene.until("agreement", is_healed).unwrap();
    assert_eq!(scene.cluster.running().len(), 3, "nobody has stopped");
    scene.read().unwrap();
    scene.check_history().unwrap();
}

#[test]
fn members_are_added_and_removed_one_at_a_time() {
    let setup = Setup {
        spares: 2,
        snapshot_bytes: 2 << 10,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(3, &setup);
    for value in 1..100 {
        scene.write(value).unwrap();
    }
    scene.change(ReplicaId(4)).unwrap();
    scene.change(ReplicaId(5)).unwrap();
    scene.write(100).unwrap();
    let status = scene.cluster.replica(ReplicaId(5)).status();
    assert!(status.keys == 1 && status.applied >= 100, "{status}");
    // Any two of five may be away now.
    let first = scene.wait_for_leader().unwrap();
    scene.cluster.crash(first);
    scene.write(101).unwrap();
    scene.cluster.start_replica(first);
    scene.until("agreement", is_healed).unwrap();
    // The leaders are removed one after the other, and do not disturb the group afterwards.
    for value in 102..104 {
        let leader = scene.wait_for_leader().unwrap();
        scene.change(leader).unwrap();
        scene.write(value).unwrap();
    }
    let (leader, term) = (scene.cluster.leader(), scene.term());
    scene.run(SECOND * 5).unwrap();
    assert_eq!((scene.cluster.leader(), scene.term()), (leader, term));
    scene.read().unwrap();
    scene.check_history().unwrap();
}

#[test]
fn leadership_is_transferred_to_the_requested_member() {
    for size in [3, 5, 7] {
        let mut scene = Scene::new(4, &Setup::of(size));
        let old = scene.wait_for_leader().unwrap();
        scene.write(1).unwrap();
        let heir = scene.follower();
        let raft = scene.cluster.replica(old);
        scene.sim.env().spawn(async move {
            assert!(raft.transfer_leadership(Some(heir)).await);
        });
        scene
            .until("the heir", |cluster| cluster.leader() == Some(heir))
            .unwrap();
        scene.write(2).unwrap();
        scene.read().unwrap();
        scene.check_history().unwrap();
    }
}

#[test]
fn a_group_of_two_completes_the_interrupted_removal_of_its_leader() {
    for restarts in [false, true] {
        let mut scene = Scene::new(5, &Setup::of(2));
        scene.write(1).unwrap();
        let (leaving, staying) = (scene.wait_for_leader().unwrap(), scene.follower());
        let removal = change_members(scene.cluster.clone(), leaving, leaving);
        scene
            .sim
            .env()
            .spawn(async move { assert!(!removal.await) });
        // The follower has answered, and crashes before the entry reaches it.
        let is_proposed = || !is_member(&scene.cluster, leaving, leaving);
        assert!(scene.sim.run_until(SECOND, is_proposed));
        scene.cluster.crash(staying);
        scene.run(SECOND).unwrap();
        if restarts {
            scene.cluster.start_replica(leaving);
        }
        scene.cluster.start_replica(staying);
        scene
            .until("the successor", |cluster| cluster.leader() == Some(staying))
            .unwrap();
        scene.cluster.crash(leaving);
        scene.read().unwrap();
        scene.check_history().unwrap();
    }
}
