//! Groups in which some replicas run an earlier release.

use std::time::Duration;

use testkit::process::{DEFAULTS, Group, Release, TestLoad, increment, pause};

use super::group::JOINS;

const LOAD: TestLoad = TestLoad {
    pause: Duration::from_millis(5),
    refusals: &["MOVED", "CLUSTERDOWN", "TRYAGAIN"],
};

fn release(version: &str) -> Option<Release> {
    Release::find(version, "depfast-raft")
}

fn roll_from(version: &str) {
    let Some(old) = release(version) else { return };
    for order in [[0, 1, 2], [1, 0, 2], [2, 1, 0]] {
        old.roll(order, "leader", LOAD);
    }
}

#[test]
fn a_rolling_upgrade_from_0_3_keeps_serving_wherever_the_leader_comes() {
    roll_from("0.3.0");
}

#[test]
fn a_rolling_upgrade_from_0_4_keeps_serving_wherever_the_leader_comes() {
    roll_from("0.4.0");
}

#[test]
fn a_rolling_upgrade_from_0_5_keeps_serving_wherever_the_leader_comes() {
    roll_from("0.5.0");
}

#[test]
fn a_rolling_upgrade_from_0_6_keeps_serving_wherever_the_leader_comes() {
    roll_from("0.6.0");
}

#[test]
fn all_replicas_can_be_upgraded_together() {
    for old in ["0.2.0", "0.3.0"].into_iter().filter_map(release) {
        old.upgrade_together();
    }
}

/// The last old member is down while the entry is written, so the leader must remember its version.
#[test]
fn a_new_leader_writes_only_what_every_member_can_read() {
    let Some(old) = release("0.2.0") else { return };
    let mut group = old.group();
    (0..3).for_each(|id| group.kill(id));
    (0..2).for_each(|id| group.start_replica(id));
    increment(&group, 2);
    old.start(&mut group, 2);
    increment(&group, 3);
    group.retry_until_served(&group.ids(), &["SET", "last", "v"]);
    group.find(&[2], |info| info.contains("keys:2\r\n"));
}

#[test]
fn a_lost_log_is_noticed_in_a_mixed_group() {
    let Some(old) = release("0.3.0") else { return };
    let mut group = old.group();
    wait_for_rosters(&group);
    group.lose_disk(2);
    group.members.push(group.members[2].clone());
    group.start_with(3, JOINS);
    group.expect_said(3, "Upgrade a group before you add a member");
    group.kill(3);
    group.members.pop();

    group.start_replica(2);
    group.expect_said(2, "LostLog");
    group.lose_disk(2);
    for id in 0..2 {
        group.kill(id);
        group.start_replica(id);
    }
    increment(&group, 2);
    group.start_replica(2);
    group.expect_said(2, "member 2 does not have the log");
}

/// Member 2 first runs while the others are downgraded, so it knows their logs without their IDs.
#[test]
fn a_group_that_was_downgraded_can_be_upgraded_again() {
    let Some(old) = release("0.3.0") else { return };
    let mut group = Group::stopped(tempfile::tempdir().unwrap(), 3, &DEFAULTS);
    (0..2).for_each(|id| group.start_replica(id));
    increment(&group, 1);
    (0..2).for_each(|id| group.kill(id));
    (0..3).for_each(|id| old.start(&mut group, id));
    wait_for_rosters(&group);
    (0..3).for_each(|id| group.kill(id));
    (1..3).for_each(|id| group.start_replica(id));
    increment(&group, 2);
}

/// Version 0.3.0 spreads and writes its rosters in the background.
fn wait_for_rosters(group: &Group) {
    let is_complete = |id| {
        let roster = std::fs::read(group.data(id).join("raft.roster")).unwrap_or_default();
        roster.chunks(4096).any(|slot| slot.get(8) == Some(&3))
    };
    while !(0..3).all(is_complete) {
        pause();
    }
}
