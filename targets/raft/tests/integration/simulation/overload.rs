//! More load than links and disks can take slows the clients down. It multiplies no work, and deposes no leader.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use bytes::BytesMut;
use depfast::Rng;
use depfast::sim::{DiskFault, Link};
use depfast_raft::ReplicaId;
use depfast_raft::config::{QUEUE_BYTES, SEGMENT_BYTES};
use kv::Replica;
use testkit::reply::command;
use testkit::sim::pipelines::next_reply;
use testkit::sim::{Life, check_seeds, pick};

use super::cluster::{Setup, is_healed};
use super::scene::Scene;

const MEGABYTE: usize = 1_000_000;
/// The bytes of all values of a test, which is several times what a leader takes in at once.
const TOTAL: usize = 16 * MEGABYTE;
/// A link of 100 Mbit/s, which carries 2 MB in an election timeout.
const NARROW: u64 = 12_500_000;

type Replies = Rc<RefCell<Vec<String>>>;

/// Starts a group whose links keep the order of their messages, as TCP does. Returns it with its leader.
fn start(seed: u64, queue_bytes: usize) -> Result<(Scene, ReplicaId), String> {
    let setup = Setup {
        segment_bytes: SEGMENT_BYTES,
        queue_bytes,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(seed, &setup);
    let delay = Duration::from_micros(200);
    scene.sim.set_default_link(Link {
        delay: delay..delay + Duration::from_nanos(1),
        ..Link::default()
    });
    scene.write(1)?;
    let leader = scene.wait_for_leader()?;
    Ok((scene, leader))
}

/// Sends `count` writes in one pipeline, and notes their replies.
fn pipeline(scene: &Scene, to: ReplicaId, count: usize, bytes: usize, replies: &Replies) {
    let stream = scene.cluster.connect(to).unwrap();
    let (env, writer, replies) = (scene.sim.env(), stream.clone(), Rc::clone(replies));
    env.spawn(async move {
        let request = command(&["SET", "load", &"v".repeat(bytes)]);
        for _ in 0..count {
            writer.write_all(&request).await.unwrap();
        }
    });
    env.spawn(async move {
        let mut input = BytesMut::new();
        for _ in 0..count {
            let reply = next_reply(&stream, &mut input).await.unwrap();
            replies.borrow_mut().push(reply);
        }
    });
}

/// Writes [`TOTAL`] while the links to `slow` of the followers are narrow. Returns how long that took.
fn write_all(seed: u64, slow: usize) -> Result<Duration, String> {
    let rng = &mut Rng::new(!seed);
    let (clients, bytes) = (
        pick(rng, &[1, 4, 16]),
        pick(rng, &[4000, MEGABYTE / 4, MEGABYTE]),
    );
    // The short queue is full before the peer's window is, so it refuses messages.
    let (mut scene, leader) = start(seed, pick(rng, &[QUEUE_BYTES, 2 * MEGABYTE]))?;
    let followers = scene.cluster.ids.iter().filter(|id| **id != leader);
    for follower in followers.take(slow) {
        scene.sim.set_bandwidth(leader, *follower, NARROW);
    }
    let sent = Rc::<Cell<usize>>::default();
    let counted = Rc::clone(&sent);
    (scene.sim).on_send(move |message| counted.set(counted.get() + message.body.len()));
    let (term, began) = (scene.cluster.replica(leader).status().term, scene.sim.now());
    let replies = Replies::default();
    for _ in 0..clients {
        pipeline(&scene, leader, TOTAL / bytes / clients, bytes, &replies);
    }
    scene.until("all replies", |_| replies.borrow().len() == TOTAL / bytes)?;
    let took = scene.sim.now() - began;
    scene.until("agreement", is_healed)?;
    assert!(replies.borrow().iter().all(|reply| reply == "OK"));
    assert_eq!(scene.cluster.replica(leader).status().term, term);
    assert!(sent.get() < TOTAL * 21 / 10, "{} bytes sent", sent.get());
    Ok(took)
}

#[test]
fn each_value_crosses_a_narrow_link_once_and_the_leader_stays() {
    check_seeds(8, |seed| {
        let (took, least) = (write_all(seed, 2)?, TOTAL as f64 / NARROW as f64);
        assert!(took.as_secs_f64() < 1.2 * least, "{took:?}");
        Ok(Life::default())
    });
}

#[test]
fn one_narrow_link_holds_up_no_client() {
    check_seeds(3, |seed| {
        let (usual, slowed) = (write_all(seed, 0)?, write_all(seed, 1)?);
        assert!(slowed < 2 * usual, "{slowed:?} instead of {usual:?}");
        Ok(Life::default())
    });
}

#[test]
fn reads_are_served_when_the_only_running_follower_has_a_full_disk() -> Result<(), String> {
    let (mut scene, leader) = start(1, QUEUE_BYTES)?;
    let lost = scene.follower();
    scene.cluster.crash(lost);
    for id in scene.cluster.ids.iter().filter(|id| **id != leader) {
        scene.sim.set_disk_fault(*id, DiskFault::Full);
    }
    scene.run(Duration::from_secs(1))?;
    let replies = Replies::default();
    pipeline(&scene, leader, 40, MEGABYTE, &replies);
    scene.until("all replies", |_| replies.borrow().len() == 40)?;
    assert!(replies.borrow()[39].starts_with("-MISCONF"));
    scene.read()?;
    scene.check_history()
}
