//! Tests of replicas that lack entries which the others have truncated.

use std::ops::Range;
use std::time::Duration;

use depfast::Stream;
use depfast_copilot::core::{Index, PilotRole};
use depfast_copilot::{Durability, ReplicaId};
use testkit::reply::command;

use super::cluster::{Memory, Setup, describe, is_healed};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, delayed, millis};

/// Makes one pilot propose commands, each in an entry of its own.
fn propose(scene: &Scene, stream: &Stream, numbers: Range<u64>) {
    for number in numbers {
        let (number, stream) = (number.to_string(), stream.clone());
        scene.sim.env().spawn(async move {
            let words = ["DF.DO", &number, "SET", "k", &number];
            stream.write_all(&command(&words)).await.unwrap();
        });
        scene.sim.run_for(millis(2));
    }
    scene.sim.run_for(millis(10));
}

/// Returns the indexes up to which a replica has truncated and executed a log.
fn log_positions(scene: &Scene, id: ReplicaId, role: PilotRole) -> (Index, Index) {
    scene
        .replica(id)
        .inspect(|core, _| (core.log(role).base(), core.log(role).executed()))
}

/// Each of two replicas is ahead in one log by more than it has kept, and nobody else is left.
#[test]
fn two_replicas_that_are_each_ahead_in_one_log_converge() {
    for durability in [Durability::Memory, Durability::Fsync] {
        let mut setup = Setup::new(3, durability, Memory::Short);
        // Pilots that hear no votes would otherwise wait for their turn, and gather commands meanwhile.
        setup.timing.batching = Duration::ZERO;
        let scene = Scene::seeded(42, setup);
        let (to_pilot, to_copilot) = (scene.session(PILOT), scene.session(COPILOT));
        scene.sim.run_for(millis(200));
        let late = delayed(millis(300));
        // The pilot proposes what it cannot decide yet ...
        scene.sim.set_link(FOLLOWER, PILOT, late.clone());
        scene.sim.cut(COPILOT, PILOT);
        propose(&scene, &to_pilot, 1..41);
        // ... and then the copilot proposes the same commands, which it has not executed. Everybody votes for them.
        scene.sim.restore();
        scene.sim.cut(PILOT, COPILOT);
        scene.sim.set_link(FOLLOWER, COPILOT, late);
        propose(&scene, &to_copilot, 1..41);
        // The pilot decides its entries; the copilot hears that, decides its own, and tells nobody.
        scene.sim.restore();
        scene.sim.cut(COPILOT, PILOT);
        scene.sim.cut(COPILOT, FOLLOWER);
        let done = |id, role| log_positions(&scene, id, role).1 >= Index(40);
        let both = || PilotRole::BOTH.into_iter().all(|role| done(COPILOT, role));
        let decided = scene.sim.run_until(millis(600), both);
        assert!(decided, "{}", describe(&scene.cluster));
        // The others continue without waiting for the copilot's unannounced decisions.
        scene.sim.partition(&[COPILOT]);
        scene.sim.reset_links();
        propose(&scene, &to_pilot, 41..81);
        scene.sim.run_for(millis(150));
        scene.cluster.crash(FOLLOWER);
        for (ahead, behind, role) in [
            (PILOT, COPILOT, PilotRole::Pilot),
            (COPILOT, PILOT, PilotRole::Copilot),
        ] {
            let forgotten = log_positions(&scene, ahead, role).0;
            let missing = log_positions(&scene, behind, role).1.next();
            assert!(missing <= forgotten, "{role}: {}", describe(&scene.cluster));
        }

        scene.sim.restore();
        scene.sim.partition(&[]);
        let agreed = scene.cluster.run_until(Duration::from_secs(10), is_healed);
        assert!(agreed, "{}", describe(&scene.cluster));
        let last = scene.ask(COPILOT, &["GET", "k"]);
        assert_eq!(last.as_deref(), Some("80"));
        scene.check();
    }
}
