//! `DF.ALERTS` reports long waits and stuck coroutines, and nothing in a healthy group.

use std::time::Duration;

use depfast_copilot::ReplicaId;

use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

const SECOND: Duration = Duration::from_secs(1);
const NONE: &str = "\"total\":0,";

fn alerts(scene: &Scene, id: ReplicaId) -> String {
    scene.ask(id, &["DF.ALERTS"]).unwrap()
}

fn busy_group() -> Scene {
    let scene = Scene::durable(3);
    scene.load(COPILOT, 2);
    scene.run(SECOND * 2);
    scene
}

#[test]
fn a_pilot_with_a_slow_network_reports_its_waits_for_a_quorum() {
    let scene = busy_group();
    scene.slow(PILOT, millis(20));
    scene.run(SECOND * 4);
    let told = alerts(&scene, PILOT);
    let spike = r#""detector":"waits","label":"majority of votes (quorum 2/3)""#;
    assert!(told.contains(spike), "{told}");
    let told = alerts(&scene, FOLLOWER);
    assert!(told.contains(NONE), "{told}");
}

#[test]
fn a_follower_names_the_coroutine_that_is_stuck_on_its_disk() {
    let scene = busy_group();
    scene.sim.set_disk_stalled(FOLLOWER, true);
    scene.run(SECOND * 3);
    let told = alerts(&scene, FOLLOWER);
    assert!(told.contains(r#""detector":"stall""#), "{told}");
    for id in [PILOT, COPILOT] {
        assert!(alerts(&scene, id).contains(NONE), "{}", alerts(&scene, id));
    }
}

#[test]
fn ten_idle_minutes_and_ten_under_changing_load_raise_no_alert() {
    let scene = Scene::durable(3);
    scene.run(SECOND * 600);
    let (stream, end) = (
        scene.cluster.connect(FOLLOWER).unwrap(),
        scene.sim.now() + SECOND * 597,
    );
    while scene.sim.now() < end {
        let answer = scene.ask_on(&stream, &["SET", "k", "v"]);
        assert_eq!(answer.as_deref(), Some("OK"));
        scene.run(millis(50));
    }
    scene.load(PILOT, 16);
    scene.run(SECOND * 3);
    for id in [PILOT, COPILOT, FOLLOWER] {
        assert!(alerts(&scene, id).contains(NONE), "{}", alerts(&scene, id));
    }
}
