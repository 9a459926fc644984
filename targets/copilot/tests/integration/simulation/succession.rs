//! Both pilots are lost at once.

use std::time::Duration;

use depfast_copilot::Durability;
use kv::{Replica, ReplicaRole};

use super::cluster::{Memory, describe};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

/// Each role goes to another follower, though the three that are left are the barest majority.
#[test]
fn both_pilots_of_five_are_replaced() {
    for durability in [Durability::Memory, Durability::Fsync] {
        let scene = Scene::with(5, durability, Memory::Long);
        scene.load(FOLLOWER, 4);
        scene.run(millis(300));
        for pilot in [PILOT, COPILOT] {
            scene.cluster.crash(pilot);
        }
        let serves = |role| {
            let running = scene.cluster.running();
            let mut roles = running.iter().map(|(_, copilot)| copilot.status().role);
            roles.any(|known| known == role)
        };
        let succeeded = || serves(ReplicaRole::Pilot) && serves(ReplicaRole::Copilot);
        let succeeded = scene.sim.run_until(Duration::from_secs(5), succeeded);
        assert!(succeeded, "{}", describe(&scene.cluster));
        // The replicas immediately resend their clients' commands.
        scene.run(millis(300));
        scene.expect_served(millis(500), 300, millis(60), "both succeeded");

        if durability == Durability::Fsync {
            for pilot in [PILOT, COPILOT] {
                scene.cluster.start_replica(pilot);
            }
            scene.run(Duration::from_secs(1));
            for pilot in [PILOT, COPILOT] {
                assert_eq!(scene.role(pilot), ReplicaRole::Follower);
            }
            scene.expect_served(millis(500), 300, millis(60), "both back");
        }
        scene.check_kept();
    }
}
