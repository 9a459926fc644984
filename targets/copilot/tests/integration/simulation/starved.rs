//! A follower that gets so little CPU that it suspects healthy pilots. The reference implementation dies of that.

use std::time::Duration;

use depfast::sim::CpuSpeed;

use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

/// Slows the follower's CPU until it makes almost no progress.
fn starve(scene: &Scene) {
    let speed = CpuSpeed {
        step: Duration::from_micros(20)..Duration::from_micros(40),
        share: 0.05,
    };
    scene.sim.set_cpu(FOLLOWER, Some(speed));
}

#[test]
fn a_starved_follower_cannot_depose_healthy_pilots() {
    let scene = Scene::new(3);
    scene.load(PILOT, 8);
    scene.load(COPILOT, 8);
    starve(&scene);
    scene.expect_served(Duration::from_secs(4), 4000, millis(60), "starved");
    scene.expect_no_succession("starved");
    scene.sim.set_cpu(FOLLOWER, None);
    // The steps that have queued up keep their times, and one of them may be that of the executing coroutine.
    let applied = |id| scene.replica(id).inspect(|_, machine| machine.applied);
    let missed = applied(PILOT);
    assert!(
        scene
            .cluster
            .run_until(Duration::from_secs(60), |_| applied(FOLLOWER) >= missed)
    );
    scene.check_kept();
}

/// The pilot is healthy but unreachable for a while, so the starved follower does get the role.
#[test]
fn the_group_keeps_serving_if_a_starved_follower_becomes_pilot() {
    let scene = Scene::new(3);
    scene.load(COPILOT, 4);
    scene.load(PILOT, 4);
    scene.run(millis(300));
    starve(&scene);
    for other in [COPILOT, FOLLOWER] {
        scene.sim.cut(PILOT, other);
    }
    let seized = || scene.role(FOLLOWER) == kv::ReplicaRole::Pilot;
    assert!(scene.sim.run_until(Duration::from_secs(20), seized));
    // The old pilot learns of the new view, steps down, and abandons the entries that only it knows.
    scene.sim.restore();
    let deposed = || scene.role(PILOT) == kv::ReplicaRole::Follower;
    assert!(scene.sim.run_until(Duration::from_secs(20), deposed));
    let time = Duration::from_secs(4);
    scene.expect_served(time, 1000, Duration::MAX, "the pilot is starved");

    scene.sim.set_cpu(FOLLOWER, None);
    scene.run(Duration::from_secs(4));
    scene.expect_served(millis(500), 400, millis(60), "nobody is starved any more");
    scene.check_kept();
}
