//! A rebuilt group has the acknowledged writes, and the same guards as any other.

use std::time::Duration;

use depfast::NodeId;
use testkit::sim::client_address;
use testkit::sim::operator::Script;

use super::directories::{THREE, three};
use super::operator::Program;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_deposed_leader_with_a_longer_log_is_passed_over() {
    let five = [1, 2, 3, 4, 5];
    let script = Script::founded(1, Program::USUAL, &five, |_| {});
    let deposed = script.leader(&five);
    script.sim.partition(&[NodeId(deposed)]);
    let stream = script
        .sim
        .connect(&client_address(NodeId(deposed)))
        .unwrap();
    stream.try_write(&b"SET lost v\r\n".repeat(200)).unwrap();
    let others = Vec::from_iter(five.into_iter().filter(|id| *id != deposed));
    script.write(&others, 0..100);
    script.kill(&five);
    assert!(script.rebuild(&[deposed], &[]).entries > script.rebuild(&others[..1], &[]).entries);
    for from in [[deposed, others[0]], [others[0], deposed]] {
        assert_eq!(script.rebuild(&from, &[]).store.len(), 100);
    }
    script.rebuild(&[others[0], deposed, others[1]], &THREE);
    script.sim.restore();
    script.start_all(&THREE);
    assert_eq!(script.missing(&THREE, 0..100), 0);
}

#[test]
fn a_copy_that_lacks_its_end_is_used_and_named() {
    let script = three();
    script.sim.copy_files(NodeId(1), NodeId(9), |_| true);
    // A copy that is made while the replica runs may note a later end than its log has.
    script.write(&THREE, 100..110);
    script
        .sim
        .copy_files(NodeId(1), NodeId(9), |name| name == "raft.end");
    let salvage = script.rebuild(&[2, 9], &[]);
    assert_eq!(
        (salvage.store.len(), &salvage.cut_short[..]),
        (110, &[1][..])
    );
    assert_eq!(script.rebuild(&[9], &[]).store.len(), 100);
}

#[test]
fn a_rebuilt_lone_founder_that_loses_its_log_stops() {
    let script = three();
    script.rebuild(&[2], &[1]);
    // The old members know another log at this address, which must not stop the rebuilt one.
    script.start(1, &[1]);
    script.sim.run_for(2 * SECOND);
    assert_eq!(script.missing(&[1], 0..100), 0);
    for id in [2, 3] {
        script.remove(id, |_| true);
        script.join(id, id);
        assert_eq!(script.add(1, id, id), "OK");
    }
    script.remove(1, |_| true);
    script.start(1, &[1]);
    script.sim.run_for(5 * SECOND);
    assert!(script.stop_message(1).contains("the log is new"));
    assert_eq!(script.missing(&[2, 3], 0..100), 0);
}

#[test]
fn a_rebuilt_directory_without_its_snapshot_is_refused() {
    let script = three();
    script.kill(&THREE);
    script.rebuild(&[1], &THREE);
    for id in [2, 3] {
        script.remove(id, |name| name == "snapshot");
        script.start(id, &THREE);
        let said = script.stop_message(id);
        assert!(
            said.contains("`snapshot` is missing") && said.contains("copy all its files again"),
            "{said}"
        );
    }
}

#[test]
fn an_old_member_does_not_displace_its_namesake() {
    let script = three();
    for _ in 0..3 {
        assert_eq!(script.ask(script.leader(&THREE), "DF.TRANSFER"), "OK");
        script.sim.run_for(SECOND);
    }
    script.kill(&THREE);
    script.sim.copy_files(NodeId(1), NodeId(9), |_| true);
    script.rebuild(&[1], &THREE);
    script.start_all(&THREE);
    script.write(&THREE, 100..120);
    script.kill(&THREE);
    script.sim.swap_files(NodeId(1), NodeId(9));
    script.start(1, &THREE);
    script.start(2, &THREE);
    script.sim.run_for(3 * SECOND);
    script.start(3, &THREE);
    assert_eq!(script.missing(&THREE, 0..120), 0);
}
