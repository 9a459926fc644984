//! A member that has lost its data directory is refused, and one that never had a log is not.

use std::time::Duration;

use depfast_raft::ReplicaId;

use crate::cluster::{Setup, is_healed};
use crate::faults::shelf;
use crate::scene::Scene;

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
        scene.cluster.start_replica(wiped);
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
