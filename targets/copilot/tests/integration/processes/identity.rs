//! A replica that has the wrong addresses of its peers.

use depfast_copilot::Durability;
use testkit::process::increment;

#[test]
fn swapped_addresses_stop_nobody() {
    let mut group = super::start(5, Durability::Fsync);
    group.retry_until_served(&[4], &["SET", "k", "v"]);
    group.kill(4);
    group.members.swap(0, 1);
    group.start_replica(4);
    group.members.swap(0, 1);
    group.expect_said(0, "it expects member 1 at this address");
    group.expect_said(1, "it expects member 0 at this address");
    group.expect_said(4, "Correct the address of member 0");
    increment(&group, 1);
    assert_eq!(group.retry_until_served(&[4], &["GET", "counter"]), "1");
    assert!((0..5).all(|id| group.is_running(id)));
}
