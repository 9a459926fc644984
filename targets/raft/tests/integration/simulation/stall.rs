//! Without mitigation, a leader resigns if its stalled disk blocks the group, but not if all disks are slow.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::DiskSpeed;
use depfast_raft::{Reads, ReplicaId};
use testkit::sim::{ask, client_address};

use super::cluster::{ELECTION_TIMEOUT, Setup, is_healed};
use super::scene::Scene;

const LIMIT: u64 = 1 << 10;
const STALL: Range<Duration> = Duration::from_secs(15)..Duration::from_secs(16);

fn stall_leader(scene: &mut Scene) -> ReplicaId {
    let leader = scene.wait_for_leader().unwrap();
    let stalled = DiskSpeed {
        access: STALL,
        flush: STALL,
    };
    scene.sim.set_disk_speed(leader, stalled);
    leader
}

/// Returns a group, its leader whose stalled disk is backlogged, and the last value that was written.
fn backlogged(seed: u64, reads: Reads) -> (Scene, ReplicaId, u64) {
    let setup = Setup {
        disk_backlog: LIMIT,
        reads,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(seed, &setup);
    scene.write(0).unwrap();
    let (stalled, mut written) = (stall_leader(&mut scene), 0);
    while scene.cluster.replica(stalled).backlog() <= LIMIT {
        written += 1;
        scene.write(written).unwrap();
    }
    (scene, stalled, written)
}

fn expect_successor(scene: &mut Scene, stalled: ReplicaId) -> ReplicaId {
    scene.run(ELECTION_TIMEOUT * 6).unwrap();
    let leader = scene.wait_for_leader().unwrap();
    assert_ne!(leader, stalled, "the stalled replica leads");
    leader
}

#[test]
fn a_backlogged_leader_hands_over_and_redirects_its_clients() {
    for reads in [Reads::Quorum, Reads::Lease] {
        let (mut scene, stalled, written) = backlogged(1, reads);
        let stream = scene.cluster.connect(stalled).unwrap();
        let answer = Rc::new(RefCell::new(None));
        let answered = Rc::clone(&answer);
        scene.sim.env().spawn(async move {
            answered.replace(ask(&stream, &["SET", "k", "v"]).await);
        });
        let address = client_address(expect_successor(&mut scene, stalled));
        let answer = answer.take().unwrap();
        assert!(
            answer.contains("MOVED") && answer.contains(&address),
            "{answer}"
        );
        scene.write(written + 1).unwrap();

        // The crash loses the backlog, and with it the new term and the vote.
        scene.cluster.crash(stalled);
        scene.sim.set_disk_speed(stalled, DiskSpeed::default());
        scene.cluster.start_replica(stalled);
        scene.until("agreement", is_healed).unwrap();
        scene.invariants.check_all(&scene.cluster).unwrap();
        let acknowledged = (0..=written + 1).collect();
        scene.invariants.check_kept(&acknowledged).unwrap();
    }
}

#[test]
fn a_backlogged_replica_wins_no_election() {
    for seed in 0..20 {
        let (mut scene, stalled, _) = backlogged(seed, Reads::Quorum);
        // Nobody leads while all links are cut, and all logs stay equally up to date.
        for from in &scene.cluster.ids {
            for to in &scene.cluster.ids {
                scene.sim.cut(*from, *to);
            }
        }
        scene.run(ELECTION_TIMEOUT * 6).unwrap();
        scene.sim.restore();
        assert_ne!(scene.wait_for_leader().unwrap(), stalled, "seed {seed}");
    }
}

#[test]
fn a_leader_that_cannot_read_for_a_lagging_follower_hands_over() {
    let setup = Setup {
        log_memory: 256,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(2, &setup);
    scene.write(0).unwrap();
    scene.sim.partition(&[scene.follower()]);
    for value in 1..100 {
        scene.write(value).unwrap();
    }
    let stalled = stall_leader(&mut scene);
    scene.sim.restore();
    scene.ask(stalled, Some(100));
    expect_successor(&mut scene, stalled);
    scene.write(101).unwrap();
}

#[test]
fn saturated_disks_cause_no_election() {
    // Every batch exceeds this limit.
    let setup = Setup {
        disk_backlog: 1,
        ..Setup::of(3)
    };
    for flush in [20, 60, 120].map(Duration::from_millis) {
        let mut scene = Scene::new(3, &setup);
        scene.write(0).unwrap();
        let term = scene.term();
        for id in &scene.cluster.ids {
            let saturated = DiskSpeed {
                flush: flush..flush * 2,
                ..DiskSpeed::default()
            };
            scene.sim.set_disk_speed(*id, saturated);
        }
        for value in 1..60 {
            scene.write(value).unwrap();
        }
        assert_eq!(scene.term(), term, "flushes of {flush:?}");
    }
}
