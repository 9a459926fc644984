//! A run written through the real writer.

use std::collections::BTreeMap;
use std::ops::Deref;

use tempfile::TempDir;
use vocab::ids::{CellId, Phase, TrialId};
use vocab::time::{TrialTime, Wall};
use vocab::units::Span;

use super::results::*;

pub(crate) fn environment() -> Environment {
    Environment {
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
        limitations: vec!["no CPU budgets: not root".to_owned()],
        machines: Vec::new(),
        nodes: Vec::new(),
        versions: BTreeMap::new(),
    }
}

/// A new run in a temporary directory, which is removed on drop.
pub(crate) struct TempRun {
    run: RunDir,
    _dir: TempDir,
}

impl Deref for TempRun {
    type Target = RunDir;

    fn deref(&self) -> &RunDir {
        &self.run
    }
}

pub(crate) fn run() -> TempRun {
    run_in(&environment())
}

pub(crate) fn run_in(environment: &Environment) -> TempRun {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("run");
    TempRun {
        run: RunDir::create(&path, "name: slow-follower\n", environment).unwrap(),
        _dir: dir,
    }
}

pub(crate) fn setup(cell: &str, number: u32) -> TrialSetup {
    TrialSetup {
        stopping: None,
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

pub(crate) fn seconds(seconds: f64) -> TrialTime {
    TrialTime::from_nanos((seconds * 1e9).round() as i64)
}

pub(crate) fn wall() -> Wall {
    Wall::from_unix_nanos(1_795_000_001_000_000_001)
}

pub(crate) fn event(at: f64, kind: EventKind) -> TrialEvent {
    TrialEvent::new(seconds(at), wall(), kind)
}

/// A second of writes with the given latencies.
pub(crate) fn second(phase: Phase, start: f64, micros: &[u64]) -> Interval {
    let mut interval = Interval::new(phase, seconds(start), Span::seconds(1), OpKind::Write);
    for latency in micros {
        interval.latency.record_micros(*latency);
    }
    interval.ok = micros.len() as u64;
    interval
}
