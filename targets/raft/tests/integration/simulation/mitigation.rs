//! A slow leader hands over, and a healthy one does not.

use std::time::Duration;

use depfast::detect::CpuTimes;
use depfast::sim::{DiskFault, DiskSpeed, Link, Sim};
use depfast_raft::ReplicaId;

use super::cluster::Setup;
use super::scene::Scene;

const SECOND: Duration = Duration::from_secs(1);

/// Gives a node's thread a twentieth of the CPU that it wants, from now on.
fn starve(sim: &Sim, node: ReplicaId) {
    let (sim, env) = (sim.clone(), sim.env());
    env.clone().spawn(async move {
        loop {
            env.timeout("starving", Duration::from_millis(20)).await;
            let (running, awake) = (Duration::from_millis(1), Duration::from_millis(20));
            sim.spend_cpu(
                node,
                CpuTimes {
                    running,
                    awake,
                    queued: Duration::ZERO,
                },
            );
        }
    });
}

#[test]
fn a_starved_leader_hands_over_and_stays_down() {
    let setup = Setup {
        mitigation: true,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(5, &setup);
    let slow = scene.wait_for_leader().unwrap();
    starve(&scene.sim, slow);
    scene
        .until("a successor", |cluster| {
            cluster.leader().is_some_and(|leader| leader != slow)
        })
        .unwrap();
    let (leader, term) = (scene.cluster.leader(), scene.term());
    scene.run(SECOND * 20).unwrap();
    assert_eq!((scene.cluster.leader(), scene.term()), (leader, term));
}

#[test]
fn a_leader_with_a_slow_disk_hands_over() {
    let setup = Setup {
        mitigation: true,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(6, &setup);
    let slow = scene.wait_for_leader().unwrap();
    let speed = DiskSpeed {
        flush: Duration::from_millis(80)..Duration::from_millis(160),
        ..DiskSpeed::default()
    };
    scene.sim.set_disk_speed(slow, speed);
    for value in 1..1000 {
        scene.write(value).unwrap();
        scene.run(Duration::from_millis(10)).unwrap();
        if scene.cluster.leader() != Some(slow) {
            return;
        }
    }
    panic!("{slow} leads on");
}

#[test]
fn transfers_back_off_when_all_replicas_are_slow() {
    let setup = Setup {
        mitigation: true,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(7, &setup);
    scene.wait_for_leader().unwrap();
    for id in scene.cluster.ids.clone() {
        starve(&scene.sim, id);
    }
    scene.run(SECOND * 60).unwrap();
    let handed_over = scene.invariants.leaders() - 1;
    // The first leader waits 3 s, each further one twice as long: 3 + 6 + 12 + 24 + 48 s.
    assert!((1..=4).contains(&handed_over), "{handed_over} times");
    scene.write(1).unwrap();
}

/// Injects `fault`, and counts the changes of leader under a write load.
fn changes_of_leader(size: u32, fault: impl FnOnce(&Scene, ReplicaId)) -> usize {
    let mut scene = Scene::new(
        8,
        &Setup {
            mitigation: true,
            ..Setup::of(size)
        },
    );
    scene.write(0).unwrap();
    let before = scene.invariants.leaders();
    fault(&scene, scene.cluster.leader().unwrap());
    for value in 1..300 {
        scene.write(value).unwrap();
        scene.run(SECOND / 20).unwrap();
    }
    scene.check_history().unwrap();
    scene.invariants.leaders() - before
}

fn delay(scene: &Scene, from: ReplicaId) {
    for to in scene.cluster.ids.iter().filter(|to| **to != from) {
        scene.sim.set_link(
            from,
            *to,
            Link {
                delay: SECOND / 25..SECOND / 24,
                ..Link::default()
            },
        );
    }
}

#[test]
fn a_leader_with_a_slow_link_hands_over_once() {
    assert_eq!([3, 5].map(|size| changes_of_leader(size, delay)), [1, 1]);
}

#[test]
fn a_leader_stays_if_the_slow_links_are_those_of_others() {
    assert_eq!(
        changes_of_leader(3, |scene, _| delay(scene, scene.follower())),
        0
    );
    for own_too in [false, true] {
        let many = |scene: &Scene, leader| {
            scene
                .cluster
                .ids
                .iter()
                .filter(|id| own_too || **id != leader)
                .for_each(|id| delay(scene, *id));
        };
        assert_eq!(changes_of_leader(3, many), 0);
    }
}

#[test]
fn a_leader_that_answers_late_because_it_is_busy_stays() {
    let busy = |scene: &Scene, leader| {
        delay(scene, leader);
        let sim = scene.sim.clone();
        scene.sim.env().spawn(async move {
            loop {
                let time = SECOND / 200;
                sim.env().timeout("work", time).await;
                sim.spend_cpu(
                    leader,
                    CpuTimes {
                        running: time,
                        awake: time,
                        queued: Duration::ZERO,
                    },
                );
            }
        });
    };
    assert_eq!(changes_of_leader(3, busy), 0);
}

#[test]
fn a_leader_whose_disk_hangs_hands_over_once() {
    let hang = |scene: &Scene, leader| {
        let speed = DiskSpeed {
            flush: SECOND * 3600..SECOND * 3601,
            ..DiskSpeed::default()
        };
        scene.sim.set_disk_speed(leader, speed);
    };
    assert_eq!(changes_of_leader(3, hang), 1);
}

#[test]
fn a_leader_with_a_full_disk_hands_over_and_writes_go_on() {
    assert_eq!(
        changes_of_leader(3, |scene, leader| scene
            .sim
            .set_disk_fault(leader, DiskFault::Full)),
        1
    );
}
