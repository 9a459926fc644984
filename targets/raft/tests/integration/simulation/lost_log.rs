//! A member that has lost its data directory is refused, and one that never had a log is not.

use std::time::Duration;

use depfast_raft::ReplicaId;
use kv::Replica;

use super::cluster::{Setup, change_members, is_healed, start_to_join, start_with};
use super::faults::shelf;
use super::scene::Scene;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_wiped_member_is_refused_by_a_lagging_peer_and_can_be_replaced() -> Result<(), String> {
    for seed in 0..4 {
        let mut scene = Scene::new(
            seed,
            &Setup {
                spares: 1,
                ..Setup::of(3)
            },
        );
        scene.write(1)?;
        scene.run(SECOND / 10)?;
        let (leader, lagging) = (scene.wait_for_leader()?, scene.follower());
        let wiped = ReplicaId(6 - leader.0 - lagging.0);
        scene.cluster.crash(lagging);
        scene.write(2)?;
        scene.cluster.crash(leader);
        scene.sim.swap_files(wiped, shelf(wiped));
        for _ in 0..2 {
            scene.cluster.start_replica(lagging);
            scene.cluster.start_replica(wiped);
            scene.run(SECOND)?;
            assert!(!scene.sim.is_up(wiped));
            assert_eq!(scene.cluster.leader(), None);
        }
        scene.cluster.start_replica(leader);
        scene.read()?;
        scene.change(wiped)?;
        scene.change(ReplicaId(4))?;
        // The wiped replica's number can be reused too.
        scene.sim.swap_files(wiped, shelf(ReplicaId(0)));
        start_with(&scene.cluster, wiped, |setup| setup.size = 0);
        scene.change(wiped)?;
        scene.cluster.crash(leader);
        scene.read()?;
        scene.check_history()?;
    }
    Ok(())
}

#[test]
fn a_member_that_crashed_during_its_first_start_is_admitted() -> Result<(), String> {
    let late = ReplicaId(3);
    for seed in 0..30 {
        let mut scene = Scene::new(seed, &Setup::of(3));
        scene.sim.run_for(Duration::from_micros(150 * seed));
        scene.cluster.crash(late);
        scene.write(1)?;
        let leader = scene.wait_for_leader()?;
        scene.cluster.crash(leader);
        scene.cluster.start_replica(late);
        scene.read()?;
        scene.cluster.start_replica(leader);
        scene.until("agreement", is_healed)?;
        scene.check_history()?;
    }
    Ok(())
}

/// A member that has missed two changes would need only the vote of the empty learner.
#[test]
fn a_learner_with_a_reused_id_does_not_vote_for_its_predecessor() -> Result<(), String> {
    let mut scene = Scene::new(
        1,
        &Setup {
            spares: 1,
            ..Setup::of(3)
        },
    );
    scene.write(1)?;
    let (leader, lagging, added) = (scene.wait_for_leader()?, scene.follower(), ReplicaId(4));
    let (reused, cluster) = (ReplicaId(6 - leader.0 - lagging.0), scene.cluster.clone());
    let change = |id| {
        let change = change_members(cluster.clone(), leader, id);
        cluster.sim.env().spawn(async move {
            change.await;
        });
        cluster.sim.run_for(SECOND);
    };
    cluster.crash(lagging);
    change(added);
    change(reused);
    scene.write(2)?;
    start_to_join(&cluster, reused);
    scene.sim.cut(reused, leader);
    change(reused);
    let learner = cluster.replica(reused).status();
    assert!(learner.term > 0 && learner.last == 0, "{learner:?}");
    cluster.crash(leader);
    cluster.crash(added);
    cluster.start_replica(lagging);
    scene.run(3 * SECOND)?;
    assert_eq!(cluster.leader(), None);
    Ok(())
}

#[test]
fn a_founder_that_was_wiped_and_cut_off_stops_when_a_peer_reaches_it() -> Result<(), String> {
    let (mut scene, founder) = (
        Scene::new(
            1,
            &Setup {
                spares: 2,
                ..Setup::of(1)
            },
        ),
        ReplicaId(1),
    );
    scene.write(1)?;
    scene.change(ReplicaId(2))?;
    scene.change(ReplicaId(3))?;
    assert_eq!(scene.sim.warnings(), []);
    scene.sim.swap_files(founder, shelf(founder));
    scene.sim.partition(&[founder]);
    scene.cluster.start_replica(founder);
    scene.sim.run_for(2 * SECOND);
    assert_eq!(
        scene.cluster.replica(founder).status().leader,
        Some(founder)
    );
    scene.sim.restore();
    scene.sim.run_for(SECOND / 10);
    assert_eq!(
        Vec::from_iter(scene.cluster.errors().into_keys()),
        [founder]
    );
    scene.read()?;
    scene.check_history()
}

#[test]
fn reusing_an_id_correctly_causes_no_warning() -> Result<(), String> {
    // With such short messages, the learner dials the members of the past while it catches up.
    let setup = Setup {
        spares: 1,
        message_bytes: 1,
        ..Setup::of(3)
    };
    let (mut scene, id) = (Scene::new(1, &setup), ReplicaId(4));
    scene.write(1)?;
    scene.change(id)?;
    scene.change(id)?;
    (2..40).try_for_each(|value| scene.write(value))?;
    scene.sim.swap_files(id, shelf(id));
    scene.cluster.start_replica(id);
    scene.invariants.forget(id);
    scene.change(id)?;
    scene.run(4 * SECOND)?;
    assert_eq!(scene.sim.warnings(), []);
    Ok(())
}
