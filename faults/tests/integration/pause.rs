//! Pauses of real processes.

use depbench_faults::Effect;
use nix::sys::signal::Signal;
use node::procfs::ProcessTree;

use crate::common::{
    Rig, assert_gone, busy, judged, shell, state, until_confirmed, value, wait_for,
};

#[test]
fn pauses_and_resumes_a_server_with_its_children() {
    let mut rig = Rig::bare();
    let server = rig.serve(shell("sleep 300 & while :; do :; done"));
    let tree = || ProcessTree::under(server.pid).unwrap().processes;
    wait_for("its child", || tree().len() == 2);
    let mut fault = rig.prepare("{process.pause: {}}");
    let before = fault.probe().unwrap();
    let injected = fault.inject().unwrap();
    assert_eq!(injected.detail, "2 server processes stopped");
    assert_eq!((state(server), rig.applied()), ('T', 2));
    let during = fault.probe().unwrap();
    assert_eq!(value(&during, "stopped_processes"), 2.0);
    assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);

    fault.clear().unwrap();
    assert_gone(&mut fault, &before);
    assert_eq!((state(server), rig.applied()), ('R', 0));
    for child in tree() {
        if child.process != server {
            child.process.signal(Signal::SIGKILL).unwrap();
        }
    }
}

#[test]
fn repeated_pauses_take_their_part_of_the_time() {
    let mut rig = Rig::bare();
    let server = rig.serve(busy());
    let mut fault = rig.prepare("{process.pause: {for: 30ms, period: 40ms}}");
    let before = fault.probe().unwrap();
    fault.inject().unwrap();
    let during = until_confirmed(&mut fault, &before, |_| true);
    assert_eq!(value(&during, "throttled_periods"), 100.0);
    drop(fault);
    assert_eq!((state(server), rig.applied()), ('R', 0));
}

#[test]
fn a_server_that_dies_during_the_fault_is_fail_stop() {
    let mut rig = Rig::bare();
    let server = rig.serve(busy());
    let mut fault = rig.prepare("{process.pause: {}}");
    let before = fault.probe().unwrap();
    fault.inject().unwrap();
    server.signal(Signal::SIGKILL).unwrap();
    rig.servers[0].0.wait().unwrap();
    let during = fault.probe().unwrap();
    let effect = judged(&fault, &before, &during);
    assert!(matches!(effect, Effect::FailStop { .. }), "{effect}");
    fault.clear().unwrap();
    assert_eq!(rig.applied(), 0);
}
