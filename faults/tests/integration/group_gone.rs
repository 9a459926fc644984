//! Tests that removing the server's cgroups during a fault is reported, and that the undo still completes.

use std::fs;
use std::path::Path;

use node::cgroup::{Child, Hierarchies};
use testenv::MachineLock;

use crate::common::{Rig, assert_not_injected, has_disks, in_a_mount_namespace, shell, wait_for};

/// Moves the processes in the server's cgroups to the base of each hierarchy, and removes those cgroups.
fn remove_underneath(rig: &Rig) {
    let server = rig.servers[0].id().pid;
    let groups = fs::read_to_string(format!("/proc/{server}/cgroup")).unwrap();
    let name = groups
        .lines()
        .find_map(|line| line.split('/').find(|part| part.starts_with("depbench-")));
    let name = name.unwrap().to_owned();
    for base in Hierarchies::detect().bases() {
        let child = base.join(&name).join("server");
        let inner = child.join("helpers");
        for dir in [inner, child].iter().filter(|dir| dir.exists()) {
            wait_for("the group being removed", || is_removed(dir, base));
        }
    }
}

fn is_removed(dir: &Path, base: &Path) -> bool {
    let members = fs::read_to_string(dir.join("cgroup.procs")).unwrap_or_default();
    for member in members.lines() {
        // The process may be exiting right now.
        let _ended = fs::write(base.join("cgroup.procs"), member);
    }
    fs::remove_dir(dir).is_ok()
}

#[test]
fn reports_a_cgroup_removed_during_a_limit_and_undoes_everything() {
    let _swap = MachineLock::swap();
    if !has_disks("a group that is removed") {
        return;
    }
    for fault in [
        "{memory.limit: {bytes: 50MB}}",
        "{cpu.quota: {share: 5%}}",
        "{disk.throughput: {rate: 128KB/s}}",
    ] {
        in_a_mount_namespace(|| {
            let mut rig = Rig::with_disk(1.0);
            rig.serve(shell("while :; do sleep 0.01; done"));
            let applied = rig.applied();
            let mut fault = rig.prepare(fault);
            let mut other = rig.prepare("{cpu.contention: {weight: 2x}}");
            fault.inject().unwrap();
            fault.probe().unwrap();
            remove_underneath(&rig);
            let told = fault.probe().unwrap_err().to_string();
            assert!(told.contains("/server is gone: somebody else"), "{told}");
            assert_not_injected(&mut other, "/server is gone");
            fault.clear().unwrap();
            assert_eq!(rig.applied(), applied);
            let group = rig.group.clone().unwrap();
            assert!(group.check(Child::Server).is_err());
            // The node's remaining cgroups are removed as usual.
            group.remove().unwrap();
            assert!(group.check(Child::Contention).is_err());
        });
    }
}
