//! A run written through the real writer.

use std::collections::BTreeMap;
use std::ops::Deref;

use evidence::Metric;
use records::{
    Environment, EventKind, Interval, OpKind, Parameters, PhaseSpan, ProgramVersion, RunDir, Topic,
    TrialEvent, TrialSetup,
};
use serde_json::json;
use tempfile::TempDir;
use verdict::Expectation;
use vocab::ids::{CellId, Phase, TrialId};
use vocab::time::{TrialTime, Wall};
use vocab::units::Span;

/// Describes a local cluster without any nodes.
pub fn environment() -> Environment {
    Environment {
        format: records::RunFormat::CURRENT,
        run: "slow-follower-20261120T101502Z".parse().unwrap(),
        experiment: "slow-follower".parse().unwrap(),
        began: Wall::from_unix_nanos(1_795_000_000_123_456_789),
        seed: 42,
        command: vec!["depbench".to_owned(), "run".to_owned()],
        program: ProgramVersion {
            version: "0.1.0".to_owned(),
            hash: "sha256:00".to_owned(),
        },
        provider: "local".to_owned(),
        topics: vec![Topic::NoBudgets],
        limitations: vec!["no CPU budgets: not root".to_owned()],
        machines: Vec::new(),
        nodes: Vec::new(),
        versions: BTreeMap::new(),
    }
}

/// Describes a machine with two CPUs and one node.
pub(crate) fn with_one_node() -> Environment {
    let machine = json!({
        "host": "model", "kernel": "", "system": "", "processor": "", "cpus": 2, "memory_bytes": 1 << 30, "cgroups": "v2",
    });
    let node = json!({
        "node": "c1", "purpose": "client", "host": "model", "address": "", "budget": null, "pinned_to": [], "disk": "",
    });
    Environment {
        machines: vec![serde_json::from_value(machine).unwrap()],
        nodes: vec![serde_json::from_value(node).unwrap()],
        ..environment()
    }
}

/// The expectation that allows a metric to get worse by this factor, or this share of failures.
pub fn allowing(metric: &Metric, harm: f64) -> Expectation {
    let (side, limit) = match metric {
        Metric::Throughput => ("at_least", format!("{:.4}x", 1.0 / harm)),
        Metric::Errors => ("at_most", format!("{:.4}%", 100.0 * harm)),
        _ => ("at_most", format!("{harm:.4}x")),
    };
    serde_json::from_value(json!({"of": metric.to_string(), side: limit})).unwrap()
}

/// A new run in a temporary directory, which is removed on drop.
pub struct TempRun {
    run: RunDir,
    _dir: TempDir,
}

impl Deref for TempRun {
    type Target = RunDir;

    fn deref(&self) -> &RunDir {
        &self.run
    }
}

/// Creates an empty run.
pub fn run() -> TempRun {
    run_in(&environment())
}

/// Creates an empty run in this environment.
pub fn run_in(environment: &Environment) -> TempRun {
    // The writer syncs its files, which would take most of the time of a simulation.
    let dir = testenv::folder_in_memory();
    let path = dir.path().join("run");
    TempRun {
        run: RunDir::create(&path, "name: slow-follower\n", environment).unwrap(),
        _dir: dir,
    }
}

/// Describes a trial with a baseline of 4 s, a fault of 2 s and a recovery of 3 s.
pub fn setup(cell: &str, number: u32) -> TrialSetup {
    TrialSetup {
        stopping: None,
        design: None,
        id: TrialId {
            cell: CellId::new(cell),
            number,
        },
        cell_index: 0,
        target: "etcd".to_owned(),
        parameters: Parameters::new(),
        seed: 7,
        phases: PhaseSpan::in_turn([
            (Phase::Baseline, Span::seconds(4)),
            (Phase::Fault, Span::seconds(2)),
            (Phase::Recovery, Span::seconds(3)),
        ]),
    }
}

/// Converts seconds since the start of the load.
pub fn seconds(seconds: f64) -> TrialTime {
    TrialTime::from_nanos((seconds * 1e9).round() as i64)
}

/// Returns a fixed time of day.
pub fn wall() -> Wall {
    Wall::from_unix_nanos(1_795_000_001_000_000_001)
}

/// Creates an event at this second.
pub fn event(at: f64, kind: EventKind) -> TrialEvent {
    TrialEvent::new(seconds(at), wall(), kind)
}

/// A second of writes with the given latencies.
pub fn second(phase: Phase, start: f64, micros: &[u64]) -> Interval {
    let mut interval = Interval::new(phase, seconds(start), Span::seconds(1), OpKind::Write);
    for latency in micros {
        interval.latency.record_micros(*latency);
    }
    interval.ok = micros.len() as u64;
    interval
}
