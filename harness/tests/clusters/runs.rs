//! Tests complete runs whose results do not depend on how busy the machine is.

use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::path::Path;

use results::{EventKind, HistoryVerdict, ProbeMoment, TrialDir, TrialEvent};
use vocab::ids::Phase;

use crate::support::lab::{LIGHT, Lab};
use crate::support::needs_program;

/// Returns the rows of a CSV file as maps from column names to values.
pub(crate) fn rows(file: &Path) -> Vec<HashMap<String, String>> {
    let mut reader = csv::Reader::from_path(file).unwrap();
    reader.deserialize().map(|row| row.unwrap()).collect()
}

pub(crate) fn assert_figures(lab: &Lab, names: &[&str]) {
    for name in names {
        let figure = |ending| lab.out().join(format!("figures/{name}.{ending}"));
        let svg = fs::read_to_string(figure("svg")).unwrap();
        assert!(
            svg.contains("<svg") && svg.trim_end().ends_with("</svg>"),
            "{name}"
        );
        let png = fs::read(figure("png")).unwrap();
        assert!(png.starts_with(b"\x89PNG\r\n\x1a\n"), "{name}");
    }
}

/// Returns the start, the end and the detail of each period in which `fault` was active.
pub(crate) fn stretches(trial: &TrialDir, fault: &str) -> Vec<(f64, f64, String)> {
    let events = trial.events().unwrap();
    let of = |kind: EventKind| -> Vec<&TrialEvent> {
        let of_it = |event: &&TrialEvent| {
            let name = event.fault.as_ref();
            event.kind == kind && name.is_some_and(|name| name.as_str() == fault)
        };
        events.iter().filter(of_it).collect()
    };
    let (commanded, effective) = (of(EventKind::FaultCommanded), of(EventKind::FaultEffective));
    let cleared = of(EventKind::FaultCleared);
    assert_eq!(commanded.len(), effective.len(), "{events:?}");
    assert_eq!(effective.len(), cleared.len(), "{events:?}");
    effective
        .iter()
        .zip(cleared)
        .map(|(start, end)| (start.at.seconds(), end.at.seconds(), start.detail.clone()))
        .collect()
}

#[test]
fn a_sweep_gives_a_curve_and_the_cluster_can_be_kept() {
    let lab = Lab::new("sweep");
    let run = lab.keep(
        "cluster: {local: {servers: 3, clients: 1, budget: none}}
targets: [{depfast-raft: {}}]
workload: {connections: 2}
phases: {warmup: 0s, baseline: 1s}
sweep: {workload.clients: [2, 8, 32]}
",
    );
    // Other tests may have clusters on this machine too.
    let name = lab.results().environment().run.clone();
    let (first, second) = (format!("{name}/s1"), format!("{name}/s2"));
    let words = ["exec", &second, "--", "echo", "hello", "from here"];
    let words = lab.depbench(&words).end();
    assert_eq!(words.expect(0).out, "hello from here\n");
    let exits = ["exec", &second, "--", "sh", "-c", "exit 7"];
    lab.depbench(&exits).end().expect(7);
    let unknown = lab.depbench(&["exec", "s99", "--", "true"]).end();
    unknown.expect(4).says(&["s99", "/s1", "/c1"]);
    lab.depbench(&["logs", &first]).end().expect(0);
    lab.assert_sound(&run.interrupt(), 3);
    assert_figures(&lab, &["latency-throughput", "latency-cdf", "throughput"]);
    let summary = rows(&lab.out().join("summary.csv"));
    let cells: BTreeSet<&String> = summary.iter().map(|row| &row["cell"]).collect();
    assert_eq!(cells.len(), 3, "{cells:?}");
    for trial in lab.results().trials().unwrap() {
        assert!(trial.probes().unwrap().is_empty());
    }
}

#[test]
fn two_client_nodes_load_together_and_their_history_is_judged() {
    let lab = Lab::new("clients");
    let run = lab.start(
        "cluster: {local: {servers: 3, clients: 2}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 9, connections: 3, write: 50%, sample_keys: 20, keys: {uniform: {count: 20}}, exactly_once: true}
phases: {warmup: 1s, baseline: 1s}
",
    );
    let ended = run.end();
    lab.assert_sound(&ended, 1);
    let trial = &lab.results().trials().unwrap()[0];
    let Some(HistoryVerdict::Linearizable { operations }) = trial.record().history else {
        panic!("{:?} {ended}", trial.record());
    };
    assert!(operations > 100, "{operations}");

    // The intervals of both workers are merged, so each second has one row for writes and one for reads.
    let intervals = trial.intervals().unwrap();
    assert_eq!(intervals.len(), 4, "{intervals:?}");
    let ok: u64 = intervals.iter().map(|row| row.ok).sum();
    let history = fs::read_to_string(trial.path().join("history.jsonl")).unwrap();
    let mut clients = BTreeSet::new();
    let mut recorded = 0;
    for line in history.lines() {
        let operation: history::Operation = serde_json::from_str(line).unwrap();
        clients.insert(operation.client);
        recorded += 1;
    }
    // All keys are sampled. The history also contains the requests in flight at the end, and the final reads.
    assert!(ok <= recorded && recorded <= ok + 100, "{ok} {recorded}");
    let numbers = [0, 1, 2, 3, 4, 100_000, 100_001, 100_002, 100_003, u32::MAX];
    assert_eq!(clients, BTreeSet::from(numbers));
}

#[test]
fn zookeeper_and_etcd_clients_use_the_configured_endpoints() {
    let zookeeper = "/usr/share/zookeeper/bin/zkServer.sh";
    if !needs_program("endpoints", zookeeper) || !needs_program("endpoints", "etcd") {
        return;
    }
    let Some(lab) = Lab::as_root("endpoints") else {
        return;
    };
    // Both workers create the keys that ZooKeeper needs.
    lab.run_valid(
        "cluster: {local: {servers: 3, clients: 2, budget: none}}
targets: [{zookeeper: {endpoints: s2, heap: 128MiB, tick: 500ms}}, {etcd: {endpoints: leader}}]
workload: {clients: 8, connections: 4, write: 50%, sample_keys: 8, keys: {uniform: {count: 2500}}}
phases: {warmup: 1s, baseline: 3s}
",
    );
    let results = lab.results();
    let versions = &results.environment().versions;
    assert!(versions["zookeeper"].starts_with("3."), "{versions:?}");
    assert_eq!(versions["zookeeper.endpoints"], "s2");
    assert_eq!(versions["etcd.endpoints"], "leader");
    for trial in results.trials().unwrap() {
        let intervals = trial.intervals().unwrap();
        // Not every second needs successes, because a freshly started server may stall for a second while other tests run.
        let served = intervals
            .iter()
            .filter(|row| row.phase == Phase::Baseline && row.ok > 0);
        let target = &trial.record().setup.target;
        assert_eq!(
            BTreeSet::from_iter(served.map(|row| row.op)).len(),
            2,
            "{target}: {intervals:?}"
        );
    }
}

#[test]
fn a_full_disk_makes_a_trial_invalid() {
    if !needs_program("full", "etcd") {
        return;
    }
    let Some(lab) = Lab::as_root("full") else {
        return;
    };
    // etcd does not find room for its log even when it starts. Beside other clusters, Raft can take many seconds to fill the disk.
    let run = lab.start(
        "cluster: {local: {servers: 1, clients: 1, budget: none, disk: {own: 64MiB}}}
targets: [{depfast-raft: {}}, {etcd: {}}]
workload: {clients: 8, connections: 4, value: 1MiB}
phases: {warmup: 2s, baseline: 20s}
",
    );
    run.end().expect(2);
    lab.assert_clean();
    let found = lab.validities();
    // Either the member or a client reports the full disk, whichever notices first.
    let expected = ["give the nodes larger disks", "no space left on device"];
    assert_eq!(found.len(), expected.len());
    for (validity, expected) in found.iter().zip(expected) {
        let reason = validity.reason().unwrap_or_default();
        assert!(reason.contains(expected), "{found:#?}");
    }
}

#[test]
fn a_server_that_is_restarted_while_it_is_paused_stays_paused() {
    let Some(lab) = Lab::as_root("paused") else {
        return;
    };
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, clients: 1, disk: {{own: 64MiB}}}}}}
targets: [{{depfast-raft: {{durability: fsync}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s, fault: 6s, recovery: 1s}}
faults:
  - {{name: frozen, type: {{process.pause: {{}}}}, on: {{node: s2}}}}
  - {{name: restarted, type: {{process.kill: {{restart: 200ms}}}}, on: {{node: s2}}, at: 1s}}
"
    ));
    // The probe runs in the middle of the pause, long after the restart.
    let probes = lab.results().trials().unwrap()[0].probes().unwrap();
    let read = |probe: &str| {
        let mut during = probes.iter().filter(|reading| {
            reading.moment == ProbeMoment::During
                && reading.fault.as_str() == "frozen"
                && reading.probe == probe
        });
        during.next().unwrap().value
    };
    assert_eq!(
        (read("server_processes"), read("stopped_processes")),
        (1.0, 1.0)
    );
}

#[test]
fn a_fault_follows_its_role() {
    let Some(lab) = Lab::as_root("track") else {
        return;
    };
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, clients: 1, disk: {{own: 64MiB}}}}}}
targets: [{{depfast-raft: {{}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s, fault: 10s, recovery: 1s}}
faults: [{{name: mute, type: {{process.pause: {{}}}}, on: {{role: leader, resolve: track}}}}]
"
    ));
    let events = lab.results().trials().unwrap()[0].events().unwrap();
    let on = |kind: EventKind| -> Vec<String> {
        let found = events.iter().filter(|event| event.kind == kind);
        found
            .map(|event| event.node.as_ref().unwrap().to_string())
            .collect()
    };
    // The paused leader is replaced. The fault then moves to the new leader, and the old one resumes.
    let (effective, cleared) = (on(EventKind::FaultEffective), on(EventKind::FaultCleared));
    assert!(effective.len() >= 2, "{events:?}");
    assert_eq!(effective, cleared, "{events:?}");
    assert!(
        effective.windows(2).all(|pair| pair[0] != pair[1]),
        "{effective:?}"
    );
}

#[test]
fn links_between_servers_are_slow_one_way() {
    let Some(lab) = Lab::as_root("link") else {
        return;
    };
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, clients: 1, disk: {{own: 64MiB}}}}}}
targets: [{{depfast-copilot: {{}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s, fault: 3s, recovery: 2s}}
faults:
  - {{name: to-s2, type: {{net.delay: {{delay: 40ms}}}}, on: {{link: {{from: s1, to: s2}}}}}}
  - {{name: to-s3, type: {{net.delay: {{delay: 40ms}}}}, on: {{link: {{from: s1, to: s3}}}}}}
"
    ));
    let trial = &lab.results().trials().unwrap()[0];
    for fault in ["to-s2", "to-s3"] {
        let far = stretches(trial, fault);
        assert_eq!(far.len(), 1, "{far:?}");
        assert!(far[0].2.contains("40ms"), "{far:?}");
    }
    // The first server is a pilot, which sends to both others.
    let probes = trial.probes().unwrap();
    let through = probes.iter().filter(|reading| {
        reading.moment == ProbeMoment::During && reading.probe == "delayed_packets"
    });
    let through: Vec<f64> = through.map(|reading| reading.value).collect();
    assert!(
        through.len() == 2 && through.iter().all(|packets| *packets > 0.0),
        "{probes:?}"
    );
}

/// Without a warm-up, a client that began at a follower would count that follower's redirect as an error.
#[test]
fn clients_begin_at_the_leader() {
    let lab = Lab::new("atleader");
    lab.run_valid(
        "cluster: {local: {servers: 5, budget: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 4, connections: 4, think: 20ms}
phases: {warmup: 0s, baseline: 1s}
trials: 2
",
    );
    for trial in lab.results().trials().unwrap() {
        let first = trial.intervals().unwrap().remove(0);
        let redirects = first.errors.get(&results::ErrorKind::Redirect);
        assert_eq!(redirects.unwrap_or(&0), &0, "{first:?}");
    }
}
