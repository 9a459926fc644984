//! Tests disk faults on real disks, with one loop device per node.

use std::fs::File;
use std::os::unix::fs::FileExt;

use depbench_faults::{FaultContext, Reading};
use node::blockdev::WholeDisk;
use node::cgroup::{CgroupMode, Child, Scope};

use crate::common::support::skip;
use crate::common::{
    self, Rig, assert_not_injected, has_disks, judged, probe_until, refusal, shell,
    until_confirmed, until_gone, value, wait_for, with_disks, writing,
};

/// A node with a disk of its own, on which its server writes and syncs.
fn rig_with_a_busy_disk() -> Rig {
    let mut rig = Rig::with_disk(1.0);
    let file = rig.disk_dir().join("wal");
    let options = "bs=4096 count=64 conv=notrunc oflag=dsync";
    rig.serve(writing(&file, options));
    wait_until_written(&rig, 1 << 20);
    rig
}

/// Waits until `bytes` have been charged to the server's group.
fn wait_until_written(rig: &Rig, bytes: u64) {
    let group = rig.group.as_ref().unwrap();
    let server = Scope::Child(Child::Server);
    let disk = WholeDisk::under(&rig.disk_dir()).unwrap().number;
    group.count_disk(server, disk).unwrap();
    let written = || group.disk_stat(server, disk).unwrap().write_bytes;
    let start = written();
    wait_for("writing", || written() >= start + bytes);
}

/// Limits a writing server until it has written `bytes`, and then lifts the limit. Returns the readings taken under the
/// limit.
fn limited(text: &str, bytes: u64) -> Vec<Reading> {
    let rig = rig_with_a_busy_disk();
    let applied = rig.applied();
    let mut fault = rig.prepare(text);
    wait_until_written(&rig, 64 << 10);
    let before = fault.probe().unwrap();
    println!("{}", fault.inject().unwrap().detail);
    wait_until_written(&rig, bytes);
    let during = until_confirmed(&mut fault, &before, |_| true);
    fault.clear().unwrap();
    fault.clear().unwrap();
    assert_eq!(rig.applied(), applied);
    wait_until_written(&rig, 64 << 10);
    until_gone(&mut fault, &before);
    during
}

#[test]
fn limits_are_enforced_and_lifted() {
    with_disks("disk limits", || {
        // The kernel's limit is an upper bound, however busy the machine is.
        let during = limited("{disk.throughput: {rate: 128KB/s}}", 384 << 10);
        assert!(value(&during, "disk_write_rate") < 128e3 * 1.25);
        let during = limited("{disk.iops: {rate: 40/s}}", 480 << 10);
        assert!(value(&during, "disk_operations") < 40.0 * 1.25);
    });
}

#[test]
fn writes_that_still_wait_for_the_limit_are_no_leak() {
    with_disks("waiting writes", || {
        let mut rig = Rig::with_disk(1.0);
        let dir = rig.disk_dir();
        // Scattered pages, like those of a database file, become many small operations.
        rig.serve(shell(&format!(
            "cd {}; while :; do for n in $(seq 0 2 254); do \
             dd if=/dev/zero of=db bs=64k seek=$n count=1 conv=notrunc 2>/dev/null; done; sync -d db; done",
            dir.display()
        )));
        let other = File::create(dir.join("other")).unwrap();
        let write_beside = || {
            other.write_all_at(&vec![1; 8 << 20], 0).unwrap();
            other.sync_data().unwrap();
        };
        write_beside();
        // Overwriting needs no journal, in which the two files would wait for each other.
        wait_until_written(&rig, 16 << 20);
        let mut fault = rig.prepare("{disk.throughput: {rate: 512KB/s}}");
        let before = fault.probe().unwrap();
        fault.inject().unwrap();
        wait_until_written(&rig, 4 << 20);
        write_beside();
        let during = fault.probe().unwrap();
        println!("{during:?}");
        assert_eq!(judged(&fault, &before, &during).invalid_reason(), None);
    });
}

#[test]
fn a_limit_never_reached_is_without_effect() {
    with_disks("disk limit never reached", || {
        let mut rig = Rig::with_disk(1.0);
        rig.serve(common::idle());
        let mut fault = rig.prepare("{disk.throughput: {rate: 50MB/s}}");
        let before = fault.probe().unwrap();
        // Otherwise the limit would seem to take the probe's own writes from the server.
        assert_eq!(value(&before, "disk_write_rate"), 0.0);
        fault.inject().unwrap();
        let mut during = fault.probe().unwrap();
        // The result must not depend on other machines that share this disk.
        let writes = during.iter_mut();
        writes
            .filter(|reading| reading.probe.name() == "synced_write")
            .for_each(|reading| reading.value = 0.1);
        let effect = judged(&fault, &before, &during);
        let objection = effect.invalid_reason().unwrap();
        assert!(objection.contains("never reached"), "{effect}");
    });
}

#[test]
fn reports_that_buffered_writes_escape_cgroup_v1_limits() {
    let test = "buffered writes";
    with_disks(test, || {
        let mut rig = Rig::with_disk(1.0);
        let file = rig.disk_dir().join("data");
        rig.serve(shell(&format!(
            "while :; do head -c 65536 /dev/zero; sleep 0.02; done | exec dd of={} bs=64k iflag=fullblock count=1400 2>/dev/null",
            file.display()
        )));
        if rig.context().facts.cgroups.mode() != CgroupMode::V1 {
            return skip(test, "needs cgroup v1, because v2 limits them too");
        }
        let mut fault = rig.prepare("{disk.throughput: {rate: 1MB/s}}");
        fault.inject().unwrap();
        let during = probe_until(&mut fault, "a write past the limit", |during| {
            value(during, "unseen_writes") > 64e3
        });
        println!("buffered writes: {during:?}");
    });
}

#[test]
fn rejects_a_missing_disk_before_any_change() {
    if !has_disks("no disk") {
        return;
    }
    let mut rig = Rig::with_budget(1.0);
    rig.serve(common::idle());
    let applied = rig.applied();
    for (disk, message) in [
        (Some("/proc"), "/proc is not on a single disk"),
        (Some("/nowhere"), "cannot look at /nowhere"),
        (None, "the node's disk is not known"),
    ] {
        let context = FaultContext {
            disk: disk.map(Into::into),
            ..rig.context()
        };
        for text in [
            "{disk.throughput: {rate: 128KB/s}}",
            "{disk.contention: {}}",
        ] {
            let error = refusal(text, &context);
            assert!(error.contains(message), "{error}");
        }
    }
    assert_eq!(rig.applied(), applied);
}

#[test]
fn reports_a_removed_cgroup_and_cleans_up() {
    with_disks("cgroup removed", || {
        let mut rig = Rig::with_disk(1.0);
        rig.serve(common::idle());
        let mut fault = rig.prepare("{disk.throughput: {rate: 128KB/s}}");
        rig.group.as_ref().unwrap().remove().unwrap();
        let applied = rig.applied();
        assert_not_injected(&mut fault, "/server is gone: somebody else removed");
        drop(fault);
        assert_eq!(rig.applied(), applied);
    });
}

#[test]
fn a_writer_beside_the_server_slows_its_disk_and_ends() {
    with_disks("disk.contention", || {
        let rig = rig_with_a_busy_disk();
        for text in [
            "{disk.contention: {writers: 2}}",
            "{disk.contention: {block: 64KiB, sync: fsync}}",
        ] {
            let applied = rig.applied();
            let mut fault = rig.prepare(text);
            let before = fault.probe().unwrap();
            fault.inject().unwrap();
            let group = rig.group.as_ref().unwrap();
            assert_eq!(group.members(Child::Contention).unwrap().len(), 1);
            let during = probe_until(&mut fault, "writing beside the server", |during| {
                value(during, "contention_write_rate") > 0.0
            });
            println!("{text}: before {before:?} during {during:?}");
            fault.clear().unwrap();
            assert_eq!(rig.applied(), applied);
            assert!(group.members(Child::Contention).unwrap().is_empty());
            until_gone(&mut fault, &before);
        }
    });
}

#[test]
fn a_writer_without_room_is_refused() {
    with_disks("no room", || {
        let mut rig = Rig::with_disk(1.0);
        rig.serve(common::idle());
        let applied = rig.applied();
        let mut fault = rig.prepare("{disk.contention: {writers: 64, block: 16MiB}}");
        assert_not_injected(&mut fault, "is too small for 64 blocks of 16MiB");
        assert_eq!(rig.applied(), applied);
    });
}
