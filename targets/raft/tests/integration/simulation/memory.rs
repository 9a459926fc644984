//! A slow disk costs its replica a bounded amount of memory, and loses no acknowledged write.

use std::time::Duration;

use depfast::sim::{DiskSpeed, Link};
use depfast_raft::ReplicaId;

use super::cluster::{Setup, is_healed};
use super::scene::Scene;

const LIMIT: u64 = 1 << 10;

/// Writes for two seconds, while each flush of one replica takes half a second.
fn expect_bounded_backlog(victim: fn(&Scene) -> ReplicaId) {
    let setup = Setup {
        disk_backlog: LIMIT,
        message_bytes: 512,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(1, &setup);
    // With a constant delay, messages arrive in order as they do over TCP. Reordering would keep the leader's window small.
    let delay = Duration::from_micros(100);
    scene.sim.set_default_link(Link {
        delay: delay..delay + Duration::from_nanos(1),
        ..Link::default()
    });
    scene.write(0).unwrap();
    let victim = victim(&scene);
    let slow = DiskSpeed {
        flush: Duration::from_millis(500)..Duration::from_millis(501),
        ..DiskSpeed::default()
    };
    scene.sim.set_disk_speed(victim, slow);
    let end = scene.sim.now() + Duration::from_secs(2);
    let (mut written, mut most) = (0, 0);
    while scene.sim.now() < end {
        written += 1;
        scene.write(written).unwrap();
        most = most.max(scene.cluster.replica(victim).backlog());
    }
    assert!((LIMIT..2 * LIMIT).contains(&most), "{most} bytes waited");

    scene.sim.set_disk_speed(victim, DiskSpeed::default());
    scene.until("agreement", is_healed).unwrap();
    scene.invariants.check_all(&scene.cluster).unwrap();
    let acknowledged = (0..=written).collect();
    scene.invariants.check_kept(&acknowledged).unwrap();
}

#[test]
fn a_leader_waits_for_its_disk_at_the_limit() {
    expect_bounded_backlog(|scene| scene.cluster.leader().unwrap());
}

#[test]
fn a_follower_ignores_entries_at_the_limit() {
    expect_bounded_backlog(Scene::follower);
}
