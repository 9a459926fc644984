//! Tests of a session command that no pilot orders.

use std::time::Duration;

use super::scene::{COPILOT, FOLLOWER, PILOT, Scene};

/// A pilot that is cut off loses its role and its pending commands. It still answers them, so that a connection whose
/// client is gone can end. A client that is still connected retries.
#[test]
fn a_lost_command_is_answered_in_the_end() {
    let scene = Scene::new(3);
    let stream = scene.session(PILOT);
    for other in [COPILOT, FOLLOWER] {
        scene.sim.cut(PILOT, other);
        scene.sim.cut(other, PILOT);
    }
    let (sim, env) = (scene.sim.clone(), scene.sim.env());
    scene.sim.env().spawn(async move {
        env.timeout("cut off", Duration::from_secs(5)).await;
        sim.restore();
    });
    let patience = Duration::from_secs(60);
    let increment = ["DF.DO", "1", "INCR", "n"];
    let told = scene.ask_within(patience, &stream, &increment).unwrap();
    assert!(told.starts_with("-UNKNOWN"), "{told}");
    assert_eq!(scene.role(PILOT), kv::ReplicaRole::Follower);
    assert_eq!(scene.ask_on(&stream, &increment).unwrap(), "1");
    scene.check();
}
