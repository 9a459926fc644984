//! The disk with the state directory and the results stands still just when a fault is due.

use std::collections::BTreeSet;
use std::fs;
use std::thread::sleep;
use std::time::Duration;

use results::EventKind;
use testenv::MachineLock;
use vocab::time::Wall;

use crate::support::freezable_disk::FreezableDisk;
use crate::support::lab::{LIGHT, Lab};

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
    "cpu.contention=15x",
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

/// The disk stands still for 2.5 s from just before the fault. If the fault waited for it, less than a second would be left.
fn gives_valid_trials(faults: &[&str], durability: &str) {
    for fault in faults {
        let Some(lab) = Lab::as_root("frozen") else {
            return;
        };
        let disk = FreezableDisk::mount(lab.path());
        // The kernel sets a memory limit only after it has swapped, and the swap space is on that disk.
        let length = if fault.starts_with("memory.limit") {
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
        let ended = lab.valid(|| {
            let mut run = lab.start(&body);
            run.wait_until("the first second has ended", || {
                fs::read_to_string(&intervals).is_ok_and(|rows| rows.contains("baseline"))
            });
            sleep(Duration::from_millis(1500));
            disk.freeze(2.5);
            run.end()
        });
        lab.assert_sound(&ended, 1);
    }
}

#[test]
fn faults_of_the_network_are_on_time() {
    gives_valid_trials(&NETWORK, "memory");
}

#[test]
fn faults_of_the_cpu_and_of_processes_are_on_time() {
    gives_valid_trials(&PROCESS, "memory");
}

#[test]
fn faults_of_the_memory_give_valid_trials() {
    let _swap = MachineLock::swap();
    gives_valid_trials(&MEMORY, "memory");
}

#[test]
fn faults_of_servers_that_use_the_disk_are_on_time() {
    gives_valid_trials(&DISK, "fsync");
}

/// The requests of all windows are written when the load ends, which is also when the last fault is cleared.
#[test]
fn the_last_window_ends_while_the_disk_stands_still() {
    let Some(lab) = Lab::as_root("lastwindow") else {
        return;
    };
    let disk = FreezableDisk::mount(lab.path());
    let body = format!(
        "cluster: {{local: {{servers: 3, disk: shared}}}}
targets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s, paired: {{windows: 3, on: 2s, off: 1s, hold: 0s}}}}
faults: [{{type: process.pause, on: {{role: follower}}}}]
"
    );
    let events = lab.out().join("trials/depfast-raft/1/events.csv");
    let mut run = lab.start(&body);
    run.wait_until("the fifth window has begun", || {
        fs::read_to_string(&events).is_ok_and(|rows| rows.matches("window-started").count() >= 5)
    });
    disk.freeze(7.0);
    let thawed = Wall::now();
    run.end();
    let events = lab.results().trials().unwrap()[0].events().unwrap();
    let ended = events
        .iter()
        .find(|event| event.kind == EventKind::LoadEnded);
    let margin = Duration::from_millis(200).as_nanos() as i64;
    assert!(
        ended.unwrap().wall.unix_nanos() < thawed.unix_nanos() - margin,
        "{events:?}"
    );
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
