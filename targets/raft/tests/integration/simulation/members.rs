//! Mistakes with members and their settings are safe, or are refused with the repair.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::DiskFault;
use depfast_raft::{Mutation, Reads, ReplicaId};
use kv::{Replica, ReplicaRole};
use testkit::sim::{ask, client_address, peer_address};

use super::cluster::{Setup, is_healed, is_member, start_to_join, start_with};
use super::faults::shelf;
use super::groups::members_of;
use super::scene::Scene;

const SECOND: Duration = Duration::from_secs(1);

type Reply = Rc<RefCell<Option<String>>>;

fn send(scene: &Scene, to: ReplicaId, command: String) -> Reply {
    let (stream, reply) = (scene.cluster.connect(to).unwrap(), Reply::default());
    let filled = Rc::clone(&reply);
    scene.sim.env().spawn(async move {
        filled.replace(ask(&stream, &Vec::from_iter(command.split(' '))).await);
    });
    reply
}

fn wait_for(scene: &Scene, reply: &Reply) -> String {
    scene.sim.run_until(2 * SECOND, || reply.borrow().is_some());
    reply.take().expect("it is answered")
}

fn reply_to(scene: &Scene, to: ReplicaId, command: String) -> String {
    wait_for(scene, &send(scene, to, command))
}

fn add(id: ReplicaId) -> String {
    format!(
        "DF.MEMBER ADD {} {} {}",
        id.0,
        peer_address(id),
        client_address(id)
    )
}

fn remove(id: ReplicaId) -> String {
    format!("DF.MEMBER REMOVE {}", id.0)
}

fn with_spares(size: u32, spares: u32) -> Setup {
    Setup {
        spares,
        ..Setup::of(size)
    }
}

#[test]
fn a_replica_without_join_is_not_added() -> Result<(), String> {
    let [one, two, three] = [1, 2, 3].map(ReplicaId);
    // The two have either elected a leader of their own, or are about to.
    for head_start in [Duration::from_millis(20), SECOND] {
        let mut scene = Scene::new(1, &with_spares(1, 2));
        scene.write(1)?;
        for id in [two, three] {
            scene.sim.swap_files(id, shelf(id));
            start_with(&scene.cluster, id, |setup| setup.size = 3);
        }
        scene.sim.run_for(head_start);
        let reply = reply_to(&scene, one, add(two));
        assert!(reply.contains("start it with `--join`"), "{reply}");
        scene.sim.run_for(SECOND);
        assert_eq!(reply_to(&scene, one, "GET 0".into()), "1");
        assert_eq!(members_of(&scene.cluster.replica(one)).len(), 1);
    }
    Ok(())
}

#[test]
fn a_learner_never_has_the_membership_of_its_predecessor() -> Result<(), String> {
    let setup = Setup {
        message_bytes: 1,
        ..with_spares(1, 3)
    };
    let (mut scene, [one, two, three, four]) = (Scene::new(1, &setup), [1, 2, 3, 4].map(ReplicaId));
    scene.write(1)?;
    [two, one].into_iter().try_for_each(|id| scene.change(id))?;
    scene.cluster.crash(one);
    (2..20).try_for_each(|value| scene.write(value))?;
    [three, four, two]
        .into_iter()
        .try_for_each(|id| scene.change(id))?;
    start_to_join(&scene.cluster, two);
    scene.sim.run_for(SECOND);
    let reply = send(&scene, scene.cluster.leader().unwrap(), add(two));
    scene.sim.run_until(SECOND, || {
        let members = members_of(&scene.cluster.replica(two));
        assert!(!members.contains(&two) || members.len() == 3, "{members:?}");
        reply.borrow().is_some()
    });
    assert_eq!(wait_for(&scene, &reply), "OK");
    Ok(())
}

/// A follower dies while it is sent a snapshot, and a learner takes over its ID before the leader has given up. Returns how many
/// parts of that snapshot the successor is sent.
fn parts_for_a_successor(mutation: Option<Mutation>) -> Result<u32, String> {
    let setup = Setup {
        snapshot_bytes: 1,
        mutation,
        ..Setup::of(3)
    };
    let mut scene = Scene::new(1, &setup);
    scene.write(1)?;
    let follower = scene.follower();
    scene.cluster.crash(follower);
    (2..200).try_for_each(|value| scene.write(value))?;
    let parts = Rc::new(Cell::new(0));
    let count = Rc::clone(&parts);
    scene
        .sim
        .on_wait(move |_, label| count.set(count.get() + u32::from(label == "snapshot chunk")));
    scene.cluster.start_replica(follower);
    assert!(scene.sim.run_until(SECOND, || parts.get() > 0));
    scene.cluster.crash(follower);

    scene.change(follower)?;
    start_to_join(&scene.cluster, follower);
    scene.change(follower)?;
    parts.set(0);
    scene.sim.run_for(SECOND);
    Ok(parts.get())
}

#[test]
fn a_learner_does_not_get_the_snapshot_that_was_meant_for_its_predecessor() -> Result<(), String> {
    assert_ne!(parts_for_a_successor(Some(Mutation::OutdatedSnapshot))?, 0);
    assert_eq!(parts_for_a_successor(None)?, 0);
    Ok(())
}

#[test]
fn the_healthy_follower_is_not_removed_instead_of_the_lost_one() -> Result<(), String> {
    let mut scene = Scene::new(1, &Setup::of(3));
    scene.write(1)?;
    let (leader, healthy) = (scene.wait_for_leader()?, scene.follower());
    let lost = ReplicaId(6 - leader.0 - healthy.0);
    // Its last reply is still fresh.
    scene.cluster.crash(lost);
    for id in [healthy, leader] {
        let reply = reply_to(&scene, leader, remove(id));
        assert!(
            reply.contains("first remove those that are lost"),
            "{reply}"
        );
    }
    scene.write(2)?;
    scene.run(SECOND)?;
    for command in [add(lost), format!("DF.TRANSFER {}", lost.0)] {
        let reply = reply_to(&scene, leader, command);
        assert!(reply.contains("does not answer"), "{reply}");
    }
    assert_eq!(reply_to(&scene, leader, remove(lost)), "OK");
    scene.read()?;
    scene.check_history()
}

#[test]
fn a_learner_is_listed_and_its_addition_can_be_cancelled() -> Result<(), String> {
    let (mut scene, new) = (Scene::new(1, &with_spares(3, 1)), ReplicaId(4));
    scene.write(1)?;
    let leader = scene.wait_for_leader()?;
    scene.sim.set_disk_fault(new, DiskFault::Full);
    let added = send(&scene, leader, add(new));
    scene.run(SECOND / 2)?;
    let listed = reply_to(&scene, leader, "DF.MEMBER LIST".into());
    assert!(listed.ends_with("[4 n4:7000 n4:6379 learner]]"), "{listed}");
    assert_eq!(reply_to(&scene, leader, remove(new)), "OK");
    assert!(wait_for(&scene, &added).contains("cancelled"));
    assert_eq!(scene.cluster.replica(leader).members().len(), 3);

    scene.sim.set_disk_fault(new, DiskFault::None);
    scene.run(2 * SECOND)?;
    assert!(!is_member(&scene.cluster, leader, new));
    assert_eq!(reply_to(&scene, leader, add(new)), "OK");
    scene.until("agreement", is_healed)
}

#[test]
fn commands_that_name_no_member_or_no_address_are_refused() -> Result<(), String> {
    let mut scene = Scene::new(1, &with_spares(3, 1));
    scene.write(1)?;
    let (leader, long) = (scene.wait_for_leader()?, "x".repeat(70_000));
    for (command, said) in [
        ("DF.TRANSFER 99".to_owned(), "no member that votes"),
        ("DF.MEMBER ADD 4 n4:7000 n4".to_owned(), "host:port"),
        (format!("DF.MEMBER ADD 4 n4:7000 {long}:1"), "host:port"),
        ("DF.MEMBER ADD 5 n4:7000 n4:6379".to_owned(), "another ID"),
    ] {
        let reply = reply_to(&scene, leader, command);
        assert!(reply.starts_with("-ERR") && reply.contains(said), "{reply}");
    }
    Ok(())
}

#[test]
fn a_lease_ends_before_followers_with_a_shorter_timeout_vote() -> Result<(), String> {
    let setup = Setup {
        reads: Reads::Lease,
        election_timeout: 3 * SECOND,
        ..Setup::of(3)
    };
    // The leader has either heard of the new timeout, or still relies on the old one.
    for time_to_hear in [4 * SECOND, Duration::ZERO] {
        let mut scene = Scene::new(1, &setup);
        scene.write(1)?;
        let old = scene.wait_for_leader()?;
        for id in scene.cluster.ids.iter().filter(|id| **id != old) {
            start_with(&scene.cluster, *id, |setup| {
                setup.election_timeout = SECOND / 2;
            });
        }
        scene.run(time_to_hear)?;
        assert!(scene.cluster.replica(old).may_read_locally());
        scene.sim.partition(&[old]);
        scene.until("a successor", |cluster| {
            let mut statuses = cluster.statuses().into_iter();
            statuses.any(|status| status.id != old && status.role == ReplicaRole::Leader)
        })?;
        assert!(!scene.cluster.replica(old).may_read_locally());
    }
    Ok(())
}
