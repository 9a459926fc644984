//! Replicas that listen where another one is expected.

use std::thread;
use std::time::Duration;

use testkit::process::{DEFAULTS, Group, increment};

use super::QUICK;
use super::group::{JOINS, Options, STEADY};

const QUICK_IN_MEMORY: Options = Options {
    durability: STEADY.durability,
    ..QUICK
};

/// Starts three replicas that have all executed the first increment.
fn start() -> Group {
    let group = Group::start(tempfile::tempdir().unwrap(), 3, &DEFAULTS);
    increment(&group, 1);
    for id in 0..3 {
        group.find(&[id], |info| info.contains("keys:1\r\n"));
    }
    group
}

fn add(group: &Group, id: usize) {
    let (number, member) = (id.to_string(), &group.members[id]);
    group.retry_until_served(
        &group.ids(),
        &["DF.MEMBER", "ADD", &number, &member.peer, &member.client],
    );
}

#[test]
fn a_successor_at_the_same_address_does_not_vote_as_the_lost_member() {
    let mut group = start();
    group.kill(1);
    increment(&group, 2);
    group.kill(0);
    group.lose_disk(2);
    group.start_replica(1);
    group.members.push(group.members[2].clone());
    group.start_with(3, JOINS);
    group.expect_said(1, "member 3 listens at that address");
    group.expect_said(3, "it expects member 2 at this address");
    // This is time for several elections.
    thread::sleep(Duration::from_secs(3));
    assert!(!group.info(1).unwrap().contains("role:leader"));
    assert_eq!([1, 3].map(|id| group.said(id).lines().count()), [1, 1]);

    group.members.pop();
    group.start_replica(0);
    assert_eq!(group.retry_until_served(&[0, 1], &["GET", "counter"]), "2");
}

#[test]
fn a_removed_member_is_not_dialled_at_the_address_of_its_successor() {
    let mut group = start();
    group.lose_disk(2);
    group.retry_until_served(&[0, 1], &["DF.MEMBER", "REMOVE", "2"]);
    group.members.push(group.members[2].clone());
    group.start_with(3, JOINS);
    add(&group, 3);
    group.kill(0);
    (2..40).for_each(|number| increment(&group, number));
    assert_eq!([0, 1, 3].map(|id| group.said(id)), ["", "", ""]);
}

#[test]
fn a_wiped_founder_stops() {
    let mut group = Group::stopped(tempfile::tempdir().unwrap(), 3, &DEFAULTS);
    let found = |group: &mut Group| {
        let later = group.members.split_off(1);
        group.start_replica(0);
        group.members.extend(later);
    };
    found(&mut group);
    increment(&group, 1);
    for id in 1..3 {
        group.start_with(id, JOINS);
        add(&group, id);
    }
    group.retry_until_served(&group.ids(), &["SET", "last", "v"]);
    for id in 1..3 {
        group.find(&[id], |info| info.contains("keys:2\r\n"));
    }
    group.lose_disk(0);
    found(&mut group);
    group.expect_said(0, "LostLog");
    increment(&group, 2);
}

#[test]
fn a_healthy_group_of_one_is_not_stopped_by_a_member_of_another() {
    let mut lone = Group::start(tempfile::tempdir().unwrap(), 1, &DEFAULTS);
    increment(&lone, 1);
    let mut other = start();
    other.kill(1);
    other.members[0] = lone.members[0].clone();
    other.start_replica(1);
    lone.expect_said(0, "member 0 refuses member 1");
    increment(&lone, 2);
    assert!(lone.is_running(0) && other.is_running(1));
}

#[test]
fn a_replica_that_has_served_alone_cannot_be_added_with_its_data() {
    let mut lone = Group::start(tempfile::tempdir().unwrap(), 1, &DEFAULTS);
    lone.retry_until_served(&[0], &["SET", "alien", "v"]);
    lone.kill(0);
    lone.start_with(0, JOINS);
    lone.expect_said(0, "Founder");
}

#[test]
fn a_member_that_keeps_its_log_in_memory_is_not_added_to_a_durable_group() {
    let mut group = Group::stopped(tempfile::tempdir().unwrap(), 2, &STEADY);
    let new = group.members.pop().unwrap();
    group.start_with(0, DEFAULTS);
    increment(&group, 1);
    group.members.push(new.clone());
    group.start_replica(1);
    let mut client = group.connect(0).unwrap();
    let reply = client.ask(&["DF.MEMBER", "ADD", "1", &new.peer, &new.client]);
    assert!(reply.unwrap().contains("other settings"));
    group.expect_said(1, "`--durability` is `fsync` there and `memory` here");
}

#[test]
fn founders_with_other_members_stay_apart_in_memory_too() {
    let mut group = Group::stopped(tempfile::tempdir().unwrap(), 3, &QUICK_IN_MEMORY);
    let later = group.members.split_off(1);
    group.start_replica(0);
    increment(&group, 1);
    group.members.extend(later);
    (1..3).for_each(|id| group.start_replica(id));
    group.retry_until_served(&[1, 2], &["SET", "counter", "alien"]);
    group.expect_said(0, "not in the same group");
    assert_eq!(group.retry_until_served(&[0], &["GET", "counter"]), "1");
}
