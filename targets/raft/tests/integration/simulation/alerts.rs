//! `DF.ALERTS` reports long waits and stuck coroutines, and nothing in a healthy group.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::{CpuSpeed, DiskSpeed, Link};
use depfast_raft::ReplicaId;
use testkit::sim::ask;

use super::cluster::Setup;
use super::load::Load;
use super::scene::Scene;

const MILLI: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
const NONE: &str = "\"total\":0,";

fn alerts(scene: &Scene, id: ReplicaId) -> String {
    let (stream, answer) = (
        scene.cluster.connect(id).unwrap(),
        Rc::new(RefCell::new(None)),
    );
    let answered = Rc::clone(&answer);
    scene.sim.env().spawn(async move {
        answered.replace(ask(&stream, &["DF.ALERTS"]).await);
    });
    scene.sim.run_until(SECOND, || answer.borrow().is_some());
    answer.take().unwrap()
}

/// Returns the alerts of the leader and of one follower, a while after `fault` has hit the former or the latter.
fn alerts_after(fault: impl FnOnce(&Scene, ReplicaId, ReplicaId)) -> [String; 2] {
    let mut scene = Scene::new(1, &Setup::of(3));
    let (leader, follower) = (scene.wait_for_leader().unwrap(), scene.follower());
    let _load = Load::start(&scene, 1, MILLI * 10);
    scene.sim.run_for(SECOND * 2);
    fault(&scene, leader, follower);
    scene.sim.run_for(SECOND * 4);
    [leader, follower].map(|id| alerts(&scene, id))
}

#[test]
fn a_leader_with_a_slow_network_reports_its_waits_for_a_quorum() {
    for delay in [MILLI * 40, MILLI * 100] {
        let [leader, follower] = alerts_after(|scene, leader, _| {
            let link = Link {
                delay: delay..delay + MILLI,
                ..Link::default()
            };
            for to in &scene.cluster.ids {
                scene.sim.set_link(leader, *to, link.clone());
            }
        });
        let spike = r#""detector":"waits","label":"replication (quorum 2/3)""#;
        assert!(leader.contains(spike), "{leader}");
        assert!(follower.contains(NONE), "{follower}");
    }
}

#[test]
fn a_follower_reports_flushes_that_have_become_slow_but_are_within_their_limit() {
    let [leader, follower] = alerts_after(|scene, _, follower| {
        let speed = DiskSpeed {
            flush: MILLI * 25..MILLI * 35,
            ..DiskSpeed::default()
        };
        scene.sim.set_disk_speed(follower, speed);
    });
    let spike = r#""detector":"waits","label":"log flush (disk)""#;
    assert!(follower.contains(spike), "{follower}");
    assert!(leader.contains(NONE), "{leader}");
}

#[test]
fn a_follower_names_the_coroutine_that_is_stuck_on_its_disk() {
    let [leader, follower] = alerts_after(|scene, _, id| scene.sim.set_disk_stalled(id, true));
    assert!(follower.contains(r#""detector":"stall""#), "{follower}");
    assert!(follower.contains(": log flush (disk)"), "{follower}");
    assert!(leader.contains(NONE), "{leader}");
}

#[test]
fn ten_idle_minutes_and_ten_under_changing_load_raise_no_alert() {
    let mut scene = Scene::new(2, &Setup::of(3));
    for id in &scene.cluster.ids {
        let speed = CpuSpeed {
            step: MILLI / 200..MILLI / 50,
            share: 0.5,
        };
        scene.sim.set_cpu(*id, Some(speed));
    }
    scene.wait_for_leader().unwrap();
    scene.sim.run_for(SECOND * 600);
    let steady = Load::start(&scene, 1, MILLI * 30);
    for _ in 0..5 {
        scene.sim.run_for(SECOND * 118);
        let _burst = Load::start(&scene, 32, MILLI);
        scene.sim.run_for(SECOND * 2);
    }
    assert!(steady.written() > 10_000, "{} writes", steady.written());
    for id in &scene.cluster.ids {
        let told = alerts(&scene, *id);
        assert!(told.contains(NONE), "{told}");
    }
}
