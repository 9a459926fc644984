//! Test servers, and access to the worker's parsed reports.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::num::NonZeroU32;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use depbench_workloads::report::ReportSender;
use depbench_workloads::{
    DriverKind, LoadError, LoadJob, LoadReport, LoadTotals, PhaseSegment, Workload, run_worker,
};
use history::Operation;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use records::{ErrorKind, Interval, OpKind};
use vocab::ids::Phase;
use vocab::units::{Share, Span};

/// A server process that is killed on drop.
pub(crate) struct Server {
    process: Child,
    pub(crate) address: SocketAddr,
}

impl Server {
    /// Starts `program` and waits until it listens at `address`; `None`, with the reason printed, when it is not
    /// installed.
    pub(crate) fn start(program: &str, args: &[String], address: SocketAddr) -> Option<Server> {
        let process = match Command::new(program)
            .args(args)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
        {
            Ok(process) => process,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                println!("skipped: {program} is not installed");
                return None;
            }
            Err(error) => panic!("{program}: {error}"),
        };
        let server = Server { process, address };
        for _ in 0..400 {
            if TcpStream::connect(address).is_ok() {
                return Some(server);
            }
            std::thread::sleep(Duration::from_millis(25));
        }
        panic!("{program} does not listen at {address}");
    }

    /// Suspends the server for `millis` milliseconds.
    pub(crate) fn stall(&self, millis: u64) {
        let process = Pid::from_raw(self.process.id() as i32);
        kill(process, Signal::SIGSTOP).unwrap();
        sleep(millis);
        kill(process, Signal::SIGCONT).unwrap();
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

pub(crate) fn job(driver: DriverKind, servers: &[SocketAddr], workload: Workload) -> LoadJob {
    LoadJob {
        hold: false,
        rest: None,
        windows: None,
        probe_key: None,
        checks_beside: None,
        is_ledger: false,
        overtime: None,
        driver,
        servers: servers.to_vec(),
        to_leader: false,
        build: None,
        leader_file: None,
        settings: Default::default(),
        worker: Default::default(),
        workload,
        seed: 42,
        segments: vec![
            PhaseSegment {
                phase: Phase::Warmup,
                length: Span::millis(300),
            },
            PhaseSegment {
                phase: Phase::Baseline,
                length: Span::millis(1200),
            },
        ],
    }
}

/// A few clients that read as often as they write.
pub(crate) fn small() -> Workload {
    Workload {
        clients: NonZeroU32::new(16).unwrap(),
        connections: NonZeroU32::new(4).unwrap(),
        write: Share::from_fraction(0.5).unwrap(),
        ..Workload::default()
    }
}

/// A worker on a thread of its own.
pub(crate) struct Running {
    worker: JoinHandle<Result<(), LoadError>>,
    reports: Receiver<LoadReport>,
}

/// A worker's reports, in order.
#[derive(Debug)]
pub(crate) struct Reported(pub(crate) Vec<LoadReport>);

impl Running {
    pub(crate) fn start(job: LoadJob) -> Running {
        let (sender, reports) = channel();
        let worker = std::thread::spawn(move || run_worker(&job, ReportSender(sender)));
        Running { worker, reports }
    }

    pub(crate) fn finish(self) -> (Result<(), LoadError>, Reported) {
        let result = self.worker.join().unwrap();
        (result, Reported(self.reports.iter().collect()))
    }
}

pub(crate) fn run(job: LoadJob) -> Reported {
    let (result, reported) = Running::start(job).finish();
    result.unwrap();
    reported.assert_consistent();
    reported
}

/// Runs a load, calls `happens` once it has started, and returns the reports from then on.
pub(crate) fn run_while(job: LoadJob, happens: impl FnOnce()) -> Reported {
    let running = Running::start(job);
    let limit = Duration::from_secs(20);
    while !matches!(
        running.reports.recv_timeout(limit).unwrap(),
        LoadReport::Started { .. }
    ) {}
    happens();
    let (result, reported) = running.finish();
    result.unwrap();
    reported.assert_consistent();
    reported
}

/// Waits for the answer to a query, but not for ever. A ZooKeeper that is asked while it starts may never close the connection.
pub(crate) fn answer_to<T>(query: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async { tokio::time::timeout(Duration::from_secs(5), query).await? })
}

pub(crate) fn sleep(millis: u64) {
    std::thread::sleep(Duration::from_millis(millis));
}

impl Reported {
    pub(crate) fn intervals(&self) -> Vec<&Interval> {
        self.0
            .iter()
            .filter_map(|report| match report {
                LoadReport::Interval(interval) => Some(interval),
                _ => None,
            })
            .collect()
    }

    pub(crate) fn operations(&self) -> Vec<Operation> {
        let operation = |report: &LoadReport| match report {
            LoadReport::Operation(operation) => Some(*operation),
            _ => None,
        };
        self.0.iter().filter_map(operation).collect()
    }

    pub(crate) fn totals(&self) -> &LoadTotals {
        match self.0.last() {
            Some(LoadReport::Done(totals)) => totals,
            other => panic!("the last report is {other:?}"),
        }
    }

    /// How many operations failed for this reason.
    pub(crate) fn errors(&self, kind: ErrorKind) -> u64 {
        let errors = &self.totals().errors;
        errors.get(&kind).copied().unwrap_or_default()
    }

    /// The totals agree with the intervals, and latencies are only those of successes.
    fn assert_consistent(&self) {
        let intervals = self.intervals();
        let totals = self.totals();
        let sum =
            |of: fn(&Interval) -> u64| intervals.iter().map(|interval| of(interval)).sum::<u64>();
        assert_eq!(sum(|interval| interval.ok), totals.ok);
        assert_eq!(
            sum(Interval::error_count),
            totals.errors.values().sum::<u64>()
        );
        assert_eq!(sum(|interval| interval.late), totals.late);
        assert_eq!(sum(|interval| interval.dropped), totals.dropped);
        for interval in intervals {
            assert_eq!(interval.latency.count(), interval.ok);
        }
    }

    /// Phase, start and length in milliseconds of the intervals of `op`.
    pub(crate) fn segments(&self, op: OpKind) -> Vec<(Phase, i64, u128)> {
        self.intervals()
            .iter()
            .filter(|interval| interval.op == records::Ops::Only(op))
            .map(|interval| {
                let start = interval.start.nanos() / 1_000_000;
                (
                    interval.phase,
                    start,
                    interval.length.duration().as_millis(),
                )
            })
            .collect()
    }
}
