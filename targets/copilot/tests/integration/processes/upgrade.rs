//! Groups in which some replicas run an earlier release.

use testkit::process::{Release, increment};

use super::LOAD;

fn release(version: &str) -> Option<Release> {
    Release::find(version, "depfast-copilot")
}

fn roll_from(version: &str) {
    let Some(old) = release(version) else { return };
    for order in [[0, 1, 2], [2, 0, 1], [1, 2, 0]] {
        old.roll(order, "pilot", LOAD);
    }
}

#[test]
fn a_rolling_upgrade_from_0_3_keeps_serving_wherever_the_pilots_come() {
    roll_from("0.3.0");
}

#[test]
fn a_rolling_upgrade_from_0_4_keeps_serving_wherever_the_pilots_come() {
    roll_from("0.4.0");
}

#[test]
fn a_rolling_upgrade_from_0_5_keeps_serving_wherever_the_pilots_come() {
    roll_from("0.5.0");
}

#[test]
fn a_rolling_upgrade_from_0_6_keeps_serving_wherever_the_pilots_come() {
    roll_from("0.6.0");
}

#[test]
fn all_replicas_can_be_upgraded_together() {
    for old in ["0.2.0", "0.3.0"].into_iter().filter_map(release) {
        old.upgrade_together();
    }
}

#[test]
fn a_replica_among_peers_that_are_too_old_says_so_and_can_be_downgraded() {
    let Some(old) = release("0.2.0") else { return };
    let mut group = old.group();
    group.kill(2);
    group.start_replica(2);
    group.find(&[2], |info| info.contains("role:"));
    group.connect(2).unwrap().send(b"SET k v\r\n");
    group.expect_said(2, "runs version 0.2.0 or earlier");
    increment(&group, 2);
    group.kill(2);
    old.start(&mut group, 2);
    assert_eq!(group.retry_until_served(&[2], &["GET", "counter"]), "2");
}

#[test]
fn a_lost_log_is_noticed_in_a_mixed_group() {
    let Some(old) = release("0.3.0") else { return };
    let mut group = old.group();
    group.retry_until_served(&[2], &["SET", "k", "v"]);
    group.lose_disk(2);
    group.start_replica(2);
    group.expect_said(2, "knows this member by another log");
    increment(&group, 2);
}

#[test]
fn an_old_replica_with_a_wrong_address_does_not_stop_a_new_one() {
    let Some(old) = release("0.3.0") else { return };
    let mut group = old.group();
    group.retry_until_served(&[2], &["SET", "k", "v"]);
    (0..3).for_each(|id| group.kill(id));
    (0..2).for_each(|id| group.start_replica(id));
    std::fs::remove_file(group.data(2).join("copilot.owner")).unwrap();
    group.members.swap(0, 1);
    old.start(&mut group, 2);
    group.members.swap(0, 1);
    group.expect_said(0, "it expects member 1 at this address");
    increment(&group, 2);
    assert!(group.is_running(0) && group.is_running(1));
}
