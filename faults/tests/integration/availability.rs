//! Tests which faults and backends are available on different kinds of machines.

use depbench_faults::{
    Availability, CatalogEntry, CheckRow, FaultType, Site, Topology, available, check_table,
};
use node::facts::{Capability, Facts};
use node::tool::Tool;
use serde_json::json;
use vocab::units::{Bytes, Span};

use crate::common::kind;
use crate::common::support::rows;

/// Returns this machine's facts with other capabilities.
fn machine(cgroups: serde_json::Value, netem: Capability, nfqueue: Capability) -> Facts {
    Facts {
        cgroups: serde_json::from_value(cgroups).unwrap(),
        netem,
        nfqueue,
        swap: Bytes(0),
        euid: 0,
        loop_devices: Capability::Yes,
        ..Facts::gather().unwrap()
    }
}

fn no(reason: &str) -> Capability {
    Capability::No(reason.to_owned())
}

fn v2() -> serde_json::Value {
    json!({"v1": [], "v2": "/sys/fs/cgroup", "v2_controllers": ["cpu", "cpuset", "memory", "io"], "refused": []})
}

fn v1() -> serde_json::Value {
    let hierarchy =
        |name: &str| json!({"controllers": [name], "base": format!("/sys/fs/cgroup/{name}")});
    json!({"v1": [hierarchy("cpu"), hierarchy("memory"), hierarchy("io")], "v2": null, "v2_controllers": [], "refused": []})
}

fn nothing() -> serde_json::Value {
    json!({"v1": [], "v2": null, "v2_controllers": [], "refused": ["/sys/fs/cgroup/cpu is not writable"]})
}

fn row(facts: &Facts, fault: &str) -> CheckRow {
    let mut rows = check_table(facts, Topology::Hub).into_iter();
    rows.find(|row| row.fault == fault).unwrap()
}

/// Returns the name of the chosen backend, or `none`.
fn means(availability: &Availability) -> String {
    match availability {
        Availability::Yes { backend, .. } => backend.to_string(),
        Availability::No { .. } => "none".to_owned(),
    }
}

/// Checks the backend that each fault uses in a cluster with a hub.
fn assert_backends(facts: &Facts, table: &str) {
    for [fault, expected] in rows(table) {
        assert_eq!(means(&row(facts, fault).availability), expected, "{fault}");
    }
}

/// Checks the availability message of each fault in a cluster with a hub.
fn assert_messages(facts: &Facts, table: &str) {
    for [fault, expected] in rows(table) {
        let said = row(facts, fault).availability.to_string();
        assert!(said.contains(expected), "{fault}: {said}");
    }
}

/// The faults that are carried out in the hub.
fn at_the_hub(facts: &Facts) -> Vec<&'static str> {
    let at_the_hub = |fault: &&CatalogEntry| {
        let kind: FaultType = fault.about.examples[0].parse().unwrap();
        kind.site(facts, Topology::Hub) == Site::Hub
    };
    let faults = depbench_faults::list().iter().filter(at_the_hub);
    faults.map(|fault| fault.name).collect()
}

#[test]
fn a_fully_capable_machine_uses_kernel_backends() {
    let facts = machine(v2(), Capability::Yes, Capability::Yes);
    let table = "
        cpu.quota       | cgroup quota
        cpu.contention  | cgroup quota
        memory.limit    | cgroup v2 memory.high with swap space of its own
        disk.throughput | cgroup v2 io.max
        disk.iops       | cgroup v2 io.max
        disk.contention | program that writes to the disk
        net.delay       | netem
        net.loss        | netem
        net.rate        | tbf
        process.pause   | signals
    ";
    assert_backends(&facts, table);
    // A partition is injected in the hub, where the sender cannot notice it.
    assert_eq!(at_the_hub(&facts), ["net.partition"]);
}

#[test]
fn a_minimal_kernel_uses_version_1_and_the_delay_line() {
    let facts = machine(v1(), no("the kernel has no netem"), Capability::Yes);
    let table = "
        cpu.quota       | cgroup quota
        cpu.contention  | cgroup quota
        memory.limit    | cgroup v1 memory limit with swap space of its own
        disk.throughput | cgroup v1 blkio.throttle
        disk.iops       | cgroup v1 blkio.throttle
        net.delay       | delay line in the hub
        net.corrupt     | delay line in the hub
        net.rate        | tbf
        net.partition   | packet filter
        process.pause   | signals
    ";
    assert_backends(&facts, table);
    let table = "
        memory.limit    | swaps to the machine's disk
        disk.throughput | buffered writes that the server never syncs
    ";
    assert_messages(&facts, table);
    let at_the_hub = at_the_hub(&facts);
    let is_there = |fault| at_the_hub.contains(&fault);
    assert!(is_there("net.delay") && is_there("net.partition"));
    assert!(!is_there("net.rate") && !is_there("cpu.quota"));
}

#[test]
fn without_a_hub_packets_are_delayed_on_the_node() {
    let facts = Facts {
        tap: Capability::Yes,
        programs: vec![(Tool::Tc, "/sbin/tc".into())],
        ..machine(v1(), no("no netem"), Capability::Yes)
    };
    let delay = kind("{net.delay: {delay: 400ms}}");
    let cut = kind("{net.partition: {}}");
    for fault in [&delay, &cut] {
        assert_eq!(fault.site(&facts, Topology::Direct), Site::Node);
    }
    let said = available(&delay, &facts, Topology::Direct).to_string();
    let expected = "delay line on the node; if the process that delays the packets dies";
    assert!(said.starts_with(expected), "{said}");
    let shared = available(&delay, &facts, Topology::Shared).to_string();
    assert!(shared.contains("share one loopback"), "{shared}");
}

#[test]
fn an_unprivileged_machine_uses_signals_and_reports_missing_features() {
    let facts = Facts {
        tbf: no("no tbf"),
        packet_filter: no("no iptables"),
        tap: no("no tap"),
        fuse: no("no FUSE"),
        dm_delay: no("no dm-delay"),
        euid: 1000,
        ..machine(nothing(), no("no netem"), no("no NFQUEUE"))
    };
    let table = "
        cpu.quota       | duty cycle (SIGSTOP/SIGCONT)
        cpu.contention  | none
        memory.limit    | none
        disk.throughput | none
        disk.contention | program that writes to the disk
        net.delay       | none
        process.pause   | signals
    ";
    assert_backends(&facts, table);
    // The server gets one part of the CPU, and the competing program gets fifteen.
    let table = "
        cpu.quota      | without cgroups
        cpu.contention | /sys/fs/cgroup/cpu is not writable
        cpu.contention | nearest: cpu.quota 6.25%
        memory.limit   | run as root
        disk.iops      | run as root
        disk.latency   | nearest: disk.contention
        disk.iops      | nearest: disk.contention
        net.delay      | no netem; no NFQUEUE; creating network links needs root
        net.rate       | no tbf; no netem
        net.partition  | no iptables
        net.delay      | nearest: process.pause
    ";
    assert_messages(&facts, table);
}

#[test]
fn contention_on_a_shared_disk_recommends_a_budget() {
    let facts = machine(v2(), Capability::Yes, Capability::Yes);
    let writer = kind("{disk.contention: {}}");
    let said = |topology| available(&writer, &facts, topology).to_string();
    // This also holds for root, because the nodes' private disks are files on the machine's disk.
    for local in [Topology::Hub, Topology::Shared] {
        let said = said(local);
        assert!(
            said.contains("without a disk budget, the fault also affects"),
            "{said}"
        );
    }
    assert_eq!(said(Topology::Direct), "program that writes to the disk");
}

#[test]
fn availability_does_not_depend_on_parameters() {
    let facts = machine(v1(), no("none"), Capability::Yes);
    let long = kind("{net.delay: {delay: 400ms, jitter: 1ms}}");
    let long = available(&long, &facts, Topology::Hub);
    assert_eq!(long, row(&facts, "net.delay").availability);
}

#[test]
fn lists_all_backends_and_chooses_the_first_available() {
    let facts = Facts {
        tap: Capability::Yes,
        programs: vec![(Tool::Tc, "/sbin/tc".into())],
        ..machine(v1(), no("no netem"), Capability::Yes)
    };
    let table = "
        cpu.quota    | cgroup quota                                      |
        cpu.quota    | duty cycle (SIGSTOP/SIGCONT)                      |
        memory.limit | cgroup v2 memory.high with swap space of its own  | the controllers here are those of cgroup v1
        memory.limit | cgroup v2 memory.high                             | the controllers here are those of cgroup v1
        memory.limit | cgroup v1 memory limit with swap space of its own |
        memory.limit | cgroup v1 memory limit                            |
        net.delay    | netem                                             | no netem
        net.delay    | delay line in the hub                             |
        net.delay    | delay line on the node                            |
    ";
    let faults = ["cpu.quota", "memory.limit", "net.delay"].map(|fault| row(&facts, fault));
    let found = faults.iter().flat_map(|row| {
        let candidates = row.candidates.iter();
        candidates.map(|candidate| {
            let obstacle = candidate.obstacle.clone().unwrap_or_default();
            [
                row.fault.to_owned(),
                candidate.backend.to_string(),
                obstacle,
            ]
        })
    });
    let expected: Vec<[&str; 3]> = rows(table).collect();
    assert_eq!(found.collect::<Vec<_>>(), expected);

    for topology in [Topology::Hub, Topology::Direct, Topology::Shared] {
        for row in check_table(&facts, topology) {
            let first = row
                .candidates
                .iter()
                .find(|candidate| candidate.obstacle.is_none());
            match (&row.availability, first) {
                (Availability::Yes { backend, note }, Some(first)) => {
                    assert_eq!((*backend, note), (first.backend, &first.note));
                }
                (Availability::No { reason, .. }, None) => {
                    let mut obstacles = row
                        .candidates
                        .iter()
                        .flat_map(|candidate| &candidate.obstacle);
                    assert!(
                        obstacles.all(|obstacle| reason.contains(obstacle)),
                        "{reason}"
                    );
                }
                other => panic!("{}: {other:?}", row.fault),
            }
        }
    }
}

#[test]
fn uses_dm_delay_when_the_timer_tick_is_fine_enough() {
    let facts = |dm_delay, tick| Facts {
        dm_delay,
        fuse: Capability::Yes,
        tick: Span::millis(tick),
        ..machine(v2(), Capability::Yes, Capability::Yes)
    };
    let fine = facts(Capability::Yes, 1);
    let coarse = facts(Capability::Yes, 4);
    let without = facts(no("does the kernel have the module dm-delay?"), 1);
    let (device, layer) = (
        "dm-delay below the servers' data",
        "file system layer (FUSE) over the servers' data",
    );
    for (fault, facts, expected) in [
        ("disk.latency=50ms", &fine, device),
        ("disk.latency=50ms", &coarse, layer),
        ("disk.latency=1s", &fine, layer),
        ("disk.latency=delay=50ms,by=dm-delay", &coarse, device),
        ("disk.latency=delay=50ms,by=fuse", &fine, layer),
        ("disk.latency=50ms", &without, layer),
    ] {
        let found = available(&fault.parse().unwrap(), facts, Topology::Hub);
        assert_eq!(means(&found), expected, "{fault}");
    }
    let named = "disk.latency=delay=50ms,by=dm-delay".parse().unwrap();
    let refused = available(&named, &without, Topology::Hub).to_string();
    assert!(refused.contains("the module dm-delay"), "{refused}");
}
