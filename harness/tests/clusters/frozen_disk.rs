//! The disk with the state directory and the results stands still just when a fault is due.

use std::collections::BTreeSet;
use std::fs;
use std::thread::sleep;
use std::time::Duration;

use results::EventKind;
use testenv::MachineLock;
use vocab::time::Wall;

use crate::support::freezable_disk::FreezableDisk;
use crate::support::lab::Lab;
use crate::support::repeat::repeat_if_stalled;

const NETWORK: [&str; 7] = [
    "net.delay=40ms",
    "net.rate=2KB/s",
    "net.loss=30%",
    "net.corrupt=30%",
    "net.duplicate=30%",
    "net.reorder=share=30%,delay=10ms",
    "net.partition",
];

const PROCESS: [&str; 3] = [
    "cpu.quota=share=20%,of=usage",
    "cpu.contention=1000x",
    "process.pause",
];

const MEMORY: [&str; 2] = ["memory.limit=share=75%", "memory.contention=8MiB"];

/// The servers of these faults write to the disk.
const DISK: [&str; 6] = [
    "process.kill=restart=200ms",
    "disk.latency=50ms",
    "disk.stall",
    "disk.throughput=32KB/s",
    "disk.iops=10/s",
    "disk.contention",
];

/// The disk stands still for 2.5 s from just before the fault. The fault must begin meanwhile, and its trial must be valid.
fn gives_valid_trials(test: &str, faults: &[&str], durability: &str) {
    for fault in faults {
        let Some(lab) = Lab::as_root(test) else {
            return;
        };
        // Swapping needs a real disk. So does contention, because writers hardly slow a disk in memory.
        let disk = if fault.starts_with("memory") || *fault == "disk.contention" {
            FreezableDisk::mount(lab.path())
        } else {
            FreezableDisk::mount_in_memory(lab.path())
        };
        // The kernel sets a memory limit only after it has swapped, and the swap space is on that disk.
        let must_swap = fault.starts_with("memory.limit");
        // The probe in the middle of the fault can see an effect on the disk only while that works.
        let length = if must_swap || fault.starts_with("disk") {
            5
        } else {
            3
        };
        // The values are large enough for the store to keep growing against a memory limit.
        let body = format!(
            "cluster: {{local: {{servers: 3, disk: shared}}}}
targets: [{{depfast-raft: {{durability: {durability}}}}}]
workload: {{clients: 8, connections: 4, value: 2KB, mode: {{open: {{rate: 200/s}}}}}}
phases: {{warmup: 0s, baseline: 3s, fault: {length}s}}
faults: [{{type: '{fault}', on: {{role: follower}}}}]
"
        );
        println!("{fault}");
        let intervals = lab.out().join("trials/depfast-raft/1/intervals.csv");
        let ended = repeat_if_stalled(&lab.out(), || {
            let mut run = lab.start(&body);
            run.wait_until("the first second has ended", || {
                fs::read_to_string(&intervals).is_ok_and(|rows| rows.contains("baseline"))
            });
            sleep(Duration::from_millis(1500));
            let thawed = disk.freeze(2.5);
            let ended = run.end();
            lab.all_valid()?;
            if must_swap || came_before(&lab, EventKind::FaultEffective, thawed) {
                Ok(ended)
            } else {
                Err(format!("{fault} began only when the disk worked again"))
            }
        });
        lab.assert_sound(&ended, 1);
    }
}

/// Returns whether an event happened while the disk still stood still. What waits for the disk happens when it thaws.
fn came_before(lab: &Lab, kind: EventKind, thawed: Wall) -> bool {
    let events = lab.results().trials().unwrap()[0].events().unwrap();
    let event = events.iter().find(|event| event.kind == kind);
    event.unwrap().wall < thawed
}

#[test]
fn faults_of_the_network_are_on_time() {
    gives_valid_trials("coldnet", &NETWORK, "memory");
}

#[test]
fn faults_of_the_cpu_and_of_processes_are_on_time() {
    gives_valid_trials("coldcpu", &PROCESS, "memory");
}

#[test]
fn faults_of_the_memory_give_valid_trials() {
    let _swap = MachineLock::swap();
    gives_valid_trials("coldmem", &MEMORY, "memory");
}

#[test]
fn faults_of_servers_that_use_the_disk_are_on_time() {
    gives_valid_trials("colddisk", &DISK, "fsync");
}

#[test]
fn every_type_of_fault_is_listed() {
    let all = [&NETWORK[..], &PROCESS, &MEMORY, &DISK].concat();
    let tested = BTreeSet::from_iter(all.iter().map(|fault| fault.split('=').next().unwrap()));
    assert_eq!(
        tested,
        faults::list().iter().map(|fault| fault.name).collect()
    );
}
