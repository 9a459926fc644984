//! Tests the driver for the authors' Copilot implementation against mock replicas.

mod replicas;

use std::num::NonZeroU32;
use std::sync::mpsc::channel;
use std::time::Duration;

use depbench_workloads::genericsmr::Protocol;
use depbench_workloads::report::{LoadTotals, ReportSender};
use depbench_workloads::{
    DriverKind, Keys, LoadJob, LoadReport, NoticeKind, PhaseSegment, Workload, run_worker,
};
use history::{Linearizability, Operation, check};
use records::ErrorKind;
use vocab::ids::Phase;
use vocab::units::{Share, Span};

use replicas::Replicas;

/// The reports of a load.
struct Reported {
    totals: LoadTotals,
    operations: Vec<Operation>,
    notices: Vec<(NoticeKind, String)>,
}

/// Runs a load for `millis` milliseconds, and calls `happens` meanwhile.
fn load(replicas: &Replicas, millis: u64, happens: impl FnOnce()) -> Reported {
    let job = LoadJob {
        hold: false,
        rest: None,
        windows: None,
        probe_key: None,
        checks_beside: None,
        is_ledger: false,
        overtime: None,
        driver: DriverKind::Genericsmr,
        servers: vec![replicas.supervisor],
        workload: Workload {
            clients: NonZeroU32::new(16).unwrap(),
            connections: NonZeroU32::new(6).unwrap(),
            write: Share::from_fraction(0.5).unwrap(),
            keys: Keys::Uniform { count: 50 },
            sample_keys: 5,
            timeout: Span::millis(500),
            ..Workload::default()
        },
        seed: 3,
        segments: vec![PhaseSegment {
            phase: Phase::Baseline,
            length: Span::millis(millis),
        }],
        to_leader: false,
        build: None,
        leader_file: None,
        settings: Default::default(),
        worker: Default::default(),
    };
    let (sender, reports) = channel();
    let worker = std::thread::spawn(move || run_worker(&job, ReportSender(sender)));
    while !matches!(reports.recv().unwrap(), LoadReport::Started { .. }) {}
    happens();
    worker.join().unwrap().unwrap();
    let (mut totals, mut operations, mut notices) = (None, Vec::new(), Vec::new());
    for report in reports {
        match report {
            LoadReport::Done(done) => totals = Some(done),
            LoadReport::Operation(operation) => operations.push(operation),
            LoadReport::Notice(notice) => notices.push((notice.kind, notice.detail)),
            _ => {}
        }
    }
    Reported {
        totals: totals.unwrap(),
        operations,
        notices,
    }
}

impl Reported {
    fn assert_linearizable(&self) {
        assert!(self.operations.len() > 50, "{}", self.operations.len());
        let verdict = check(&self.operations);
        assert!(matches!(verdict, Linearizability::Ok), "{verdict:?}");
    }

    fn silent(&self) -> Vec<&str> {
        let silent = self
            .notices
            .iter()
            .filter(|(kind, _)| *kind == NoticeKind::Unresponsive);
        silent.map(|(_, detail)| detail.as_str()).collect()
    }
}

fn sleep(millis: u64) {
    std::thread::sleep(Duration::from_millis(millis));
}

#[test]
fn every_protocol_serves_and_keeps_what_was_written() {
    for protocol in [Protocol::Copilot, Protocol::MultiPaxos, Protocol::Epaxos] {
        let replicas = Replicas::start(protocol);
        let reported = load(&replicas, 1000, || {});
        assert!(
            reported.totals.ok > 1000,
            "{protocol:?} {:?}",
            reported.totals
        );
        assert!(
            reported.totals.errors.is_empty(),
            "{protocol:?} {:?}",
            reported.totals
        );
        reported.assert_linearizable();
        replicas.assert_rules_kept();
    }
}

#[test]
fn tolerates_and_reports_one_silent_pilot() {
    let replicas = Replicas::start(Protocol::Copilot);
    let reported = load(&replicas, 4000, || replicas.silence(0));
    assert!(reported.totals.errors.is_empty(), "{:?}", reported.totals);
    reported.assert_linearizable();
    let expected = format!("{} has answered nothing for 3s", replicas.address(0));
    assert_eq!(reported.silent(), [expected]);
}

#[test]
fn clients_follow_the_pilots() {
    let replicas = Replicas::start(Protocol::Copilot);
    let reported = load(&replicas, 2500, || {
        sleep(300);
        replicas.silence(0);
        replicas.silence(1);
        replicas.make_pilots([2, 1]);
    });
    assert!(reported.totals.ok > 1000, "{:?}", reported.totals);
    let moved = reported
        .notices
        .iter()
        .filter(|(kind, _)| *kind == NoticeKind::Redirected);
    assert_eq!(moved.count(), 1, "{:?}", reported.notices);
    reported.assert_linearizable();
    replicas.assert_rules_kept();
}

#[test]
fn without_a_leader_clients_leave_a_silent_replica() {
    let replicas = Replicas::start(Protocol::Epaxos);
    let reported = load(&replicas, 2000, || replicas.silence(1));
    // Each client of the silent replica times out once.
    let late = reported.totals.errors[&ErrorKind::Timeout];
    assert!((1..=16).contains(&late), "{:?}", reported.totals);
    reported.assert_linearizable();
    replicas.assert_rules_kept();
}

#[test]
fn clients_stay_with_a_slow_leader() {
    let replicas = Replicas::start(Protocol::MultiPaxos);
    let reported = load(&replicas, 2000, || {
        sleep(300);
        replicas.silence(0);
        sleep(700);
        replicas.wake(0);
    });
    assert!(
        reported
            .totals
            .errors
            .keys()
            .all(|kind| *kind == ErrorKind::Timeout)
    );
    assert!(reported.totals.ok > 1000, "{:?}", reported.totals);
    replicas.assert_rules_kept();
}

#[test]
fn reports_a_replica_that_exits() {
    let replicas = Replicas::start(Protocol::Copilot);
    let reported = load(&replicas, 1000, || {
        sleep(300);
        replicas.end(1);
    });
    let ended = format!("{}: ", replicas.address(1));
    let lost = reported
        .notices
        .iter()
        .filter(|(kind, _)| *kind == NoticeKind::ConnectionLost);
    let lost: Vec<_> = lost.map(|(_, detail)| detail).collect();
    assert!(lost.len() == 1 && lost[0].starts_with(&ended), "{lost:?}");
    assert!(reported.totals.errors.is_empty(), "{:?}", reported.totals);
}
