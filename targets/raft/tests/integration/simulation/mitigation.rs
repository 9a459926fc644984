//! A slow leader hands over if a follower would be faster, and not otherwise.

use std::cell::Cell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use depfast::detect::CpuTimes;
use depfast::sim::{CpuSpeed, DiskFault, DiskSpeed, Link, Sim};
use depfast_raft::ReplicaId;
use depfast_raft::message::REHEARSE;

use super::cluster::Setup;
use super::load::Load;
use super::scene::Scene;

const SECOND: Duration = Duration::from_secs(1);
const MILLI: Duration = Duration::from_millis(1);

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
fn a_starved_leader_stays_if_its_followers_are_starved_too() {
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
    assert_eq!(scene.invariants.leaders(), 1);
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

/// Makes one member slow.
type Fault = fn(&Scene, ReplicaId);

fn slow_disk(scene: &Scene, id: ReplicaId) {
    let speed = DiskSpeed {
        flush: MILLI * 55..MILLI * 65,
        ..DiskSpeed::default()
    };
    scene.sim.set_disk_speed(id, speed);
}

fn slow_cpu(scene: &Scene, id: ReplicaId) {
    let speed = CpuSpeed {
        step: MILLI / 50..MILLI / 25,
        share: 0.1,
    };
    scene.sim.set_cpu(id, Some(speed));
}

fn send_late(scene: &Scene, from: ReplicaId, delay: Range<Duration>) {
    let link = Link {
        delay,
        ..Link::default()
    };
    for to in scene.cluster.ids.iter().filter(|to| **to != from) {
        scene.sim.set_link(from, *to, link.clone());
    }
}

fn slow_network(scene: &Scene, id: ReplicaId) {
    send_late(scene, id, MILLI * 10..MILLI * 30);
}

fn slightly_slow_network(scene: &Scene, id: ReplicaId) {
    send_late(scene, id, MILLI * 8..MILLI * 9);
}

/// Stalls a member's messages most of the time, as TCP does when it has to retransmit. The quick writes in between far
/// outnumber the slow ones.
fn stalling_network(scene: &Scene, id: ReplicaId) {
    let (sim, ids) = (scene.sim.clone(), scene.cluster.ids.clone());
    scene.sim.env().spawn(async move {
        for (delay, lasts) in [(MILLI * 100, MILLI * 10), (MILLI / 5, MILLI * 120)]
            .into_iter()
            .cycle()
        {
            let link = Link {
                delay: delay..delay + MILLI / 10,
                ..Link::default()
            };
            for to in &ids {
                sim.set_link(id, *to, link.clone());
            }
            sim.env().timeout("stalling", lasts).await;
        }
    });
}

/// Returns a group that has been busy for a second, and its leader.
fn busy_group(seed: u64, mut setup: Setup) -> (Scene, Load, ReplicaId) {
    setup.mitigation = true;
    let mut scene = Scene::new(seed, &setup);
    let leader = scene.wait_for_leader().unwrap();
    let load = Load::start(&scene, 16, MILLI * 10);
    scene.sim.run_for(SECOND);
    (scene, load, leader)
}

fn is_replaced_within(scene: &Scene, leader: ReplicaId, limit: Duration) -> bool {
    (scene.cluster).run_until(limit, |cluster| {
        cluster.leader().is_some_and(|now| now != leader)
    })
}

#[test]
fn a_slow_leader_is_replaced_once_and_within_three_seconds() {
    let faults: [(&str, Fault); 5] = [
        ("disk", slow_disk),
        ("CPU", slow_cpu),
        ("network", slow_network),
        ("8 ms", slightly_slow_network),
        ("stalls", stalling_network),
    ];
    for (seed, (name, fault)) in (0..).zip(faults) {
        for size in [3, 5] {
            let (scene, _load, slow) = busy_group(seed, Setup::of(size));
            let term = scene.term();
            fault(&scene, slow);
            let is_replaced = is_replaced_within(&scene, slow, SECOND * 3);
            assert!(is_replaced, "{name}, {size} members");
            scene.sim.run_for(SECOND * 5);
            assert_eq!(scene.term(), term + 1, "{name}, {size} members");
        }
    }
}

#[test]
fn a_leader_hands_over_although_its_round_trips_exceed_the_election_timeout() {
    let (scene, _load, slow) = busy_group(13, Setup::of(3));
    let term = scene.term();
    // The delay grows like the queue of a saturated card, so the followers keep hearing the leader.
    for step in 1..=10 {
        let delay = MILLI * 50 * step;
        send_late(&scene, slow, delay..delay + MILLI / 1000);
        scene.sim.run_for(MILLI * 50);
    }
    assert!(is_replaced_within(&scene, slow, SECOND * 5 / 2));
    assert_eq!(scene.term(), term + 1);
}

#[test]
fn a_leader_whose_successor_is_cut_off_steps_down_and_is_not_elected_again() {
    for seed in 0..10 {
        let (scene, _load, slow) = busy_group(seed, Setup::of(3));
        let sim = scene.sim.clone();
        scene.sim.on_send(move |message| {
            if message.to == slow && message.method == REHEARSE {
                let (sim, successor) = (sim.clone(), message.from);
                sim.env().spawn(async move { sim.cut(slow, successor) });
            }
        });
        send_late(&scene, slow, MILLI * 60..MILLI * 61);
        assert!(is_replaced_within(&scene, slow, SECOND * 3), "seed {seed}");
    }
}

#[test]
fn another_follower_rehearses_if_the_link_to_the_first_one_stalls() {
    let (scene, _load, slow) = busy_group(14, Setup::of(3));
    let asked = Rc::new(Cell::new(None));
    let noted = Rc::clone(&asked);
    scene.sim.on_send(move |message| {
        if message.from == slow && message.method == REHEARSE {
            noted.set(Some(message.to));
        }
    });
    slow_network(&scene, slow);
    assert!(scene.sim.run_until(SECOND, || asked.get().is_some()));
    scene.sim.cut(asked.get().unwrap(), slow);
    assert!(is_replaced_within(&scene, slow, SECOND * 5 / 4));
}

/// Slows all members alike for five minutes. Then the followers recover, and the leader must notice that.
fn expect_no_hand_over_among_equals(fault: Fault) {
    let (scene, load, leader) = busy_group(9, Setup::of(3));
    let (term, rehearsals) = (scene.term(), Rc::new(Cell::new(0)));
    let counted = Rc::clone(&rehearsals);
    scene.sim.on_send(move |message| {
        let asks = message.from == leader && message.method == REHEARSE && !message.is_answer;
        counted.set(counted.get() + u32::from(asks));
    });
    for id in &scene.cluster.ids {
        fault(&scene, *id);
    }
    scene.sim.run_for(SECOND * 300);
    assert_eq!(scene.term(), term);
    assert!(load.written() > 10_000, "{} writes", load.written());
    assert!((1..40).contains(&rehearsals.get()), "{rehearsals:?}");

    scene.sim.reset_links();
    for id in &scene.cluster.ids {
        scene.sim.set_cpu(*id, None);
        scene.sim.set_disk_speed(*id, DiskSpeed::default());
    }
    fault(&scene, leader);
    assert!(is_replaced_within(&scene, leader, SECOND * 20));
}

#[test]
fn equally_slow_disks_cause_no_hand_over() {
    expect_no_hand_over_among_equals(slow_disk);
}

#[test]
fn equally_slow_cpus_cause_no_hand_over() {
    expect_no_hand_over_among_equals(slow_cpu);
}

#[test]
fn equally_slow_networks_cause_no_hand_over() {
    expect_no_hand_over_among_equals(slow_network);
}

#[test]
fn a_leader_stays_if_its_successor_would_need_a_slow_member() {
    for fault in [slow_disk, slow_network] {
        let (scene, _load, leader) = busy_group(10, Setup::of(3));
        fault(&scene, leader);
        fault(&scene, scene.follower());
        assert!(!is_replaced_within(&scene, leader, SECOND * 30));
    }
}

#[test]
fn the_successor_is_not_a_follower_that_is_as_slow() {
    for (seed, fault) in (0..).zip([slow_disk, slow_cpu, slow_network]) {
        let (scene, _load, leader) = busy_group(seed, Setup::of(5));
        let (follower, term) = (scene.follower(), scene.term());
        fault(&scene, leader);
        fault(&scene, follower);
        scene.sim.run_for(SECOND * 10);
        assert_eq!(scene.term(), term + 1, "seed {seed}");
        assert_ne!(scene.cluster.leader(), Some(follower), "seed {seed}");
    }
}

#[test]
fn a_backlogged_leader_hands_over_although_each_flush_is_quick_enough() {
    let setup = Setup {
        disk_backlog: 512,
        ..Setup::of(3)
    };
    let (scene, _load, leader) = busy_group(11, setup);
    let speed = DiskSpeed {
        flush: MILLI * 30..MILLI * 40,
        ..DiskSpeed::default()
    };
    scene.sim.set_disk_speed(leader, speed);
    assert!(is_replaced_within(&scene, leader, SECOND * 3));
}

#[test]
fn a_healthy_group_does_not_rehearse() {
    let (scene, _load, _) = busy_group(12, Setup::of(3));
    (scene.sim).on_send(|message| assert_ne!(message.method, REHEARSE));
    scene.sim.run_for(SECOND * 10);
}
