//! A load that records every operation, and checks on its history.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::Path;
use std::thread::JoinHandle;
use std::time::Duration;

use history::{Input, Linearizability, Operation, Output, check};
use vocab::ids::Phase;
use vocab::time::Monotonic;
use vocab::units::{Share, Span};
use workloads::report::{LoadTotals, NoticeKind};
use workloads::{
    DriverKind, Keys, LoadError, LoadJob, LoadReport, PhaseSegment, ReadBack, Workload,
};

/// The number of keys, all of which are sampled.
pub const KEYS: u32 = 50;

pub fn job(driver: DriverKind, servers: Vec<SocketAddr>, length: Span) -> LoadJob {
    LoadJob {
        to_leader: false,
        build: None,
        leader_file: None,
        settings: Default::default(),
        worker: Default::default(),
        hold: false,
        rest: None,
        windows: None,
        probe_key: None,
        checks_beside: None,
        is_ledger: false,
        overtime: None,
        driver,
        servers,
        workload: Workload {
            clients: 8.try_into().unwrap(),
            connections: 4.try_into().unwrap(),
            write: Share::from_fraction(0.6).unwrap(),
            keys: Keys::Uniform { count: KEYS.into() },
            sample_keys: KEYS,
            ..Workload::default()
        },
        seed: 7,
        segments: vec![PhaseSegment {
            phase: Phase::Baseline,
            length,
        }],
    }
}

pub fn start(job: LoadJob, out: &Path) -> JoinHandle<Result<(), LoadError>> {
    let out = File::create(out).unwrap();
    std::thread::spawn(move || workloads::run_worker(&job, out))
}

/// The results of a finished load.
pub struct Recorded {
    pub operations: Vec<Operation>,
    pub start: Monotonic,
    pub totals: LoadTotals,
}

impl Recorded {
    pub fn of(out: &Path) -> Recorded {
        let (mut operations, mut start, mut totals) = (Vec::new(), None, None);
        for line in fs::read_to_string(out).unwrap().lines() {
            match serde_json::from_str(line).unwrap() {
                LoadReport::Operation(operation) => operations.push(operation),
                LoadReport::Started { at, .. } => start = Some(at),
                LoadReport::Done(done) => totals = Some(done),
                LoadReport::Notice(notice) => {
                    assert_ne!(notice.kind, NoticeKind::ReadBackFailed, "{}", notice.detail);
                }
                LoadReport::Failed { message } => panic!("{message}"),
                _ => {}
            }
        }
        Recorded {
            operations,
            start: start.unwrap(),
            totals: totals.unwrap(),
        }
    }

    /// How many writes that began after a moment were acknowledged.
    pub fn acknowledged(&self, since: Monotonic) -> usize {
        let since = since.since(self.start).as_nanos() as i64;
        self.operations
            .iter()
            .filter(|operation| {
                matches!(operation.input, Input::Write(_)) && operation.output == Output::Ok
            })
            .filter(|operation| operation.invoked.nanos() >= since)
            .count()
    }

    /// Reads every key once more, asserts that those with an acknowledged write have a value, and adds the reads to the history.
    pub fn read_back(&mut self, driver: DriverKind, servers: &[SocketAddr], timeout: Duration) {
        let kept = workloads::read_back(ReadBack {
            settings: &Default::default(),
            driver,
            servers,
            sample_keys: KEYS,
            start: self.start,
            timeout,
        });
        let kept = kept.unwrap();
        let acknowledged = self.operations.iter().filter(|operation| {
            matches!(operation.input, Input::Write(_)) && operation.output == Output::Ok
        });
        let written = BTreeSet::from_iter(acknowledged.map(|write| write.key));
        let found = kept
            .iter()
            .filter(|read| read.output != Output::Value(None));
        let found = BTreeSet::from_iter(found.map(|read| read.key));
        assert!(!written.is_empty(), "no write was acknowledged");
        assert!(
            written.is_subset(&found),
            "{written:?} were written: {kept:?}"
        );
        self.operations.extend(kept);
    }

    pub fn assert_linearizable(&self) {
        match check(&self.operations) {
            Linearizability::Ok => {}
            Linearizability::Violated(violation) => panic!("{violation}"),
            Linearizability::Unknown { keys } => panic!("cannot tell for keys {keys:?}"),
        }
    }
}
