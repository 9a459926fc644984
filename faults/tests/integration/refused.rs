//! Tests that impossible disk, memory and process faults are rejected with a reason and leave no partial changes.

use depbench_faults::FaultContext;
use nix::sys::signal::Signal;
use node::cgroup::Hierarchies;
use node::facts::Facts;

use crate::common::{
    self, Rig, assert_not_injected, has_cgroups, has_disks, in_a_mount_namespace, refusal,
};

const FAULTS: [&str; 8] = [
    "{memory.limit: {bytes: 50MB}}",
    "{memory.limit: {bytes: 50MB, swap: none}}",
    "{memory.contention: {bytes: 16MiB}}",
    "{disk.throughput: {rate: 128KB/s}}",
    "{disk.iops: {rate: 50/s}}",
    "{disk.contention: {}}",
    "{disk.latency: {delay: 50ms}}",
    "{process.pause: {}}",
];

#[test]
fn reports_a_missing_server() {
    if !has_cgroups("no server") {
        return;
    }
    let mut rig = Rig::with_budget(1.0);
    let applied = rig.applied();
    for text in FAULTS {
        let error = refusal(text, &rig.context());
        assert!(error.contains("no server process runs"), "{text}: {error}");
    }
    let server = rig.serve(common::idle());
    let context = rig.context();
    server.signal(Signal::SIGKILL).unwrap();
    rig.servers[0].0.wait().unwrap();
    for text in FAULTS {
        let error = refusal(text, &context);
        assert!(error.contains("has ended"), "{text}: {error}");
    }
    assert_eq!(rig.applied(), applied);
}

#[test]
fn reports_a_server_that_ended_before_the_fault_without_changes() {
    if !has_disks("server gone") {
        return;
    }
    // Without a layer `disk.latency` is refused earlier.
    let prepared = FAULTS.iter().filter(|text| !text.contains("disk.latency"));
    for text in prepared {
        in_a_mount_namespace(|| {
            let mut rig = Rig::with_disk(1.0);
            let server = rig.serve(common::idle());
            let applied = rig.applied();
            let mut fault = rig.prepare(text);
            server.signal(Signal::SIGKILL).unwrap();
            rig.servers[0].0.wait().unwrap();
            assert_not_injected(&mut fault, "has ended");
            fault.clear().unwrap();
            assert_eq!(rig.applied(), applied, "{text}");
        });
    }
}

#[test]
fn without_cgroups_limits_are_refused_with_the_remedy() {
    let mut rig = Rig::bare();
    rig.serve(common::idle());
    let context = FaultContext {
        facts: Facts {
            cgroups: Hierarchies::default(),
            ..Facts::gather().unwrap()
        },
        ..rig.context()
    };
    for text in [
        "{memory.limit: {bytes: 50MB}}",
        "{disk.throughput: {rate: 128KB/s}}",
        "{disk.iops: {rate: 50/s}}",
    ] {
        let error = refusal(text, &context);
        assert!(error.contains("run as root"), "{text}: {error}");
    }
    assert_eq!(rig.applied(), 0);
}
