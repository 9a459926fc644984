//! Members that lose their disks, are restarted by mistake, and are replaced.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use depfast::Env;
use depfast_copilot::{Copilot, Durability, ReplicaId};
use kv::ReplicaRole;
use testkit::sim::RandomFaults;

use super::cluster::{Cluster, Memory, Setup, describe, is_healed};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The member's next start is an ordinary one, on an empty disk.
    Unnoticed,
    /// The member's next start is as a replacement, on an empty disk.
    Noticed,
    /// The member is started as a replacement, on the disk that it has.
    Replaced,
}

/// The members that have lost a disk.
#[derive(Clone, Default)]
pub(crate) struct LostDisks(Rc<RefCell<BTreeMap<ReplicaId, Stage>>>);

impl LostDisks {
    pub(crate) fn replaced(id: Option<ReplicaId>) -> Self {
        Self(Rc::new(RefCell::new(
            id.into_iter().map(|id| (id, Stage::Replaced)).collect(),
        )))
    }

    /// Prepares the disk for a start, and returns whether that is the start of a replacement.
    pub(crate) async fn prepare(&self, env: &Env, id: ReplicaId) -> io::Result<bool> {
        let stage = self.0.borrow().get(&id).copied();
        let next = match stage {
            None => return Ok(false),
            Some(Stage::Replaced) => return Ok(true),
            Some(Stage::Unnoticed) => Stage::Noticed,
            Some(Stage::Noticed) => Stage::Replaced,
        };
        for file in ["copilot.end", "copilot.log"] {
            env.disk().remove(file).wait("lose disk").await?;
        }
        self.0.borrow_mut().insert(id, next);
        Ok(next == Stage::Replaced)
    }

    /// Whether every member still has its first disk.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.borrow().is_empty()
    }

    /// Whether a member has lost its disk and was not started as a replacement yet.
    pub(crate) fn is_lost(&self, id: ReplicaId) -> bool {
        self.0
            .borrow()
            .get(&id)
            .is_some_and(|stage| *stage != Stage::Replaced)
    }

    /// Makes sure that the next start of each such member is as a replacement.
    pub(crate) fn notice_all(&self, cluster: &Cluster) {
        for id in cluster.ids.iter().filter(|id| self.is_lost(**id)) {
            lose(cluster, *id, Stage::Noticed);
        }
    }
}

pub(crate) fn lose(cluster: &Cluster, id: ReplicaId, stage: Stage) {
    cluster.crash(id);
    cluster.setup.lost_disks.0.borrow_mut().insert(id, stage);
}

/// A random fault. It leaves a majority of the logs intact, and goes unnoticed only if all peers can recognise it.
pub(crate) fn lose_disk(faults: &RandomFaults<Setup>, victim: ReplicaId) {
    let (cluster, lost) = (&faults.cluster, &faults.cluster.setup.lost_disks);
    let running = BTreeMap::from_iter(cluster.running());
    let durably = |id: &ReplicaId, holds: &dyn Fn(&Copilot) -> bool| {
        !lost.is_lost(*id)
            && running
                .get(id)
                .is_some_and(|replica| replica.is_durable() && holds(replica))
    };
    let mut others = cluster.ids.iter().filter(|id| **id != victim);
    let intact = others
        .clone()
        .filter(|id| !lost.0.borrow().contains_key(id) || durably(id, &Copilot::is_voter));
    if intact.count() <= cluster.ids.len() / 2 {
        return;
    }
    let is_known = others.all(|id| durably(id, &|replica| replica.roster().of(victim).is_some()));
    let is_unnoticed = is_known && cluster.sim.rng().chance(0.5);
    lose(
        cluster,
        victim,
        if is_unnoticed {
            Stage::Unnoticed
        } else {
            Stage::Noticed
        },
    );
    cluster.start_replica(victim);
}

fn expect_healed(scene: &Scene) {
    scene.run(millis(100));
    assert!(
        scene.cluster.run_until(millis(10_000), is_healed),
        "{}",
        describe(&scene.cluster)
    );
    assert_eq!(scene.cluster.running().len(), scene.cluster.ids.len());
}

#[test]
fn a_write_that_one_disk_still_holds_survives() {
    let scene = Scene::durable(3);
    let cluster = &scene.cluster;
    scene.ask(PILOT, &["SET", "k", "old"]).unwrap();
    cluster.crash(FOLLOWER);
    assert_eq!(scene.ask(PILOT, &["SET", "k", "new"]).unwrap(), "OK");
    cluster.crash(PILOT);
    lose(cluster, COPILOT, Stage::Unnoticed);
    cluster.start_replica(COPILOT);
    cluster.start_replica(FOLLOWER);
    scene.run(millis(300));
    assert!(!scene.sim.is_up(COPILOT), "the follower refuses it");

    cluster.start_replica(COPILOT);
    assert_eq!(scene.ask(FOLLOWER, &["GET", "k"]), None);
    assert_eq!(scene.role(COPILOT), ReplicaRole::Learner);
    cluster.start_replica(PILOT);
    expect_healed(&scene);
    cluster.crash(PILOT);
    assert_eq!(scene.ask(COPILOT, &["GET", "k"]).unwrap(), "new");
}

#[test]
fn every_member_is_replaced_twice() {
    for durability in [Durability::Fsync, Durability::Memory] {
        let scene = Scene::with(3, durability, Memory::Short);
        for (count, id) in (1..=6).zip(scene.cluster.ids.iter().cycle()) {
            assert_eq!(scene.ask(*id, &["INCR", "n"]), Some(count.to_string()));
            lose(&scene.cluster, *id, Stage::Noticed);
            scene.cluster.start_replica(*id);
            expect_healed(&scene);
        }
        scene.check();
    }
}
