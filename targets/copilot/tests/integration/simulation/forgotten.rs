//! A takeover of an entry that the other replicas have executed and truncated.

use std::time::Duration;

use depfast_copilot::core::{Acceptor, Index, PilotRole, Rejection};
use depfast_copilot::{Durability, ReplicaId};

use super::cluster::Memory;
use super::invariants::Invariants;
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

/// Returns the entry that blocks the execution of the copilot's log on the copilot.
fn blocked(scene: &Scene) -> Option<Index> {
    let blocked = |id: ReplicaId| {
        scene
            .replica(id)
            .inspect(|core, _| core.blocked_on(PilotRole::Copilot))
    };
    blocked(COPILOT).map(|(first, _)| first)
}

/// The copilot begins to take over an entry and is cut off. By the time it returns, its peers have truncated the entry.
/// They reject the request, and it installs their snapshot instead of deciding anything.
#[test]
fn a_truncated_entry_is_not_decided_again() {
    for durability in [Durability::Memory, Durability::Fsync] {
        let scene = Scene::with(3, durability, Memory::Short);
        let mut invariants = Invariants::default();
        let mut run = |time| {
            for _ in 0..time {
                scene.run(millis(1));
                invariants.check(&scene.cluster).unwrap();
            }
        };
        scene.load(FOLLOWER, 4);
        run(100);
        scene.sim.cut(PILOT, COPILOT);
        // The entry must be one that the copilot never received, because the decision on any other may be in flight.
        let lacks = |index| {
            let known = |core: &Acceptor| core.log(PilotRole::Pilot).known();
            index > scene.replica(COPILOT).inspect(|core, _| known(core))
        };
        let waits = || blocked(&scene).is_some_and(lacks);
        assert!(scene.sim.run_until(millis(100), waits));
        // The takeover begins, and reaches nobody.
        scene.sim.partition(&[COPILOT]);
        run(690);
        let index = blocked(&scene).expect("it still waits");
        let own = scene.replica(COPILOT).inspect(|core, _| {
            let entry = core.log(PilotRole::Pilot).get(index);
            entry.and_then(|entry| entry.promised)
        });
        let own = own.expect("it takes the entry over");
        for asked in [PILOT, FOLLOWER] {
            let answer = scene
                .replica(asked)
                .inspect(|core, _| core.clone().prepare(PilotRole::Pilot, index, own));
            assert!(matches!(answer, Err(Rejection::Forgotten(_))), "{answer:?}");
        }

        scene.sim.restore();
        let is_back = || blocked(&scene).is_none_or(|first| first > index);
        assert!(scene.sim.run_until(Duration::from_secs(3), is_back));
        run(1000);
        scene.expect_no_succession("in the end");
        // The first clients may have been told UNKNOWN by a follower that needed a snapshot, too.
        scene.load(COPILOT, 4);
        scene.expect_served(millis(500), 300, millis(60), "in the end");
        scene.check_kept();
        invariants.check_all(&scene.cluster).unwrap();
        invariants.check_order().unwrap();
    }
}
