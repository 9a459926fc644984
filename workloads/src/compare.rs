//! Checks that the worker is fast enough by comparing it with redis-benchmark. The two take turns on the same server, with the
//! same number of connections and on the same CPUs.

mod redis_server;

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::process::Command;
use std::sync::mpsc::channel;
use std::time::Duration;

use nix::sched::{CpuSet, sched_setaffinity};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use nix::unistd::Pid;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::units::Span;

use crate::clock;
use crate::drivers::DriverKind;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::report::{LoadReport, ReportSender};
use crate::spec::Workload;
use crate::worker::run_worker;
use redis_server::RedisServer;

/// Server and load generator each have a CPU of their own.
const SERVER_CPU: usize = 0;
const LOAD_CPU: usize = 1;

/// The parameters of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ComparisonPlan {
    /// The number of connections (`redis-benchmark -c`).
    pub connections: NonZeroU32,
    /// The number of requests in flight on each connection (`redis-benchmark -P`).
    pub pipeline: NonZeroU32,
    /// The number of turns that each load generator gets.
    pub rounds: NonZeroU32,
    /// The duration of one turn of the worker. redis-benchmark is given enough requests to run for about as long.
    pub turn: Duration,
}

/// Throughputs in requests a second, turn by turn.
#[derive(Debug, Clone, PartialEq)]
pub struct GeneratorComparison {
    /// The parameters of the comparison.
    pub plan: ComparisonPlan,
    /// The request rates of the worker.
    pub worker: Vec<f64>,
    /// The request rates of redis-benchmark.
    pub redis_benchmark: Vec<f64>,
    /// The requests per second of CPU time, first for the worker and then for redis-benchmark.
    pub per_core: [Vec<f64>; 2],
}

impl GeneratorComparison {
    /// The medians of [`GeneratorComparison::per_core`].
    pub fn medians_per_core(&self) -> [f64; 2] {
        self.per_core.each_ref().map(|turns| median(turns))
    }

    /// Returns the worker's median throughput divided by that of redis-benchmark.
    pub fn ratio(&self) -> f64 {
        median(&self.worker) / median(&self.redis_benchmark)
    }
}

impl fmt::Display for GeneratorComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |numbers: &[f64]| {
            let texts: Vec<_> = numbers.iter().map(|rate| format!("{rate:.0}")).collect();
            texts.join(" ")
        };
        let ComparisonPlan {
            connections,
            pipeline,
            ..
        } = self.plan;
        writeln!(
            f,
            "SET of 16 bytes, 100000 keys, {connections} connections, {pipeline} in flight on each; redis-server on \
             CPU {SERVER_CPU}, load on CPU {LOAD_CPU}; requests a second, turn by turn:"
        )?;
        writeln!(f, "  redis-benchmark  {}", list(&self.redis_benchmark))?;
        writeln!(f, "  load worker      {}", list(&self.worker))?;
        writeln!(f, "  ratio of medians {:.2}", self.ratio())?;
        let [ours, theirs] = self.medians_per_core();
        write!(
            f,
            "  per second of CPU time: {ours:.0} against {theirs:.0}, ratio {:.2}",
            ours / theirs
        )
    }
}

/// An error that prevented the comparison.
#[derive(Debug, thiserror::Error)]
pub enum CompareError {
    /// A program could not be started, or it failed.
    #[error(
        "{program}: {source}; both come with the package redis (Debian: redis-server, redis-tools)"
    )]
    Program {
        /// The program that could not be run.
        program: &'static str,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The server and the load could not be pinned to two separate CPUs.
    #[error("server and load need CPUs {SERVER_CPU} and {LOAD_CPU} for themselves: {0}")]
    Cpus(nix::errno::Errno),
    /// The worker failed.
    #[error(transparent)]
    Load(#[from] LoadError),
}

/// Starts a redis-server and runs both load generators against it in turn.
///
/// # Errors
/// Fails if the programs are not installed, or the machine has only one CPU.
pub fn compare_with_redis_benchmark(
    plan: ComparisonPlan,
) -> Result<GeneratorComparison, CompareError> {
    let server =
        on_cpu(SERVER_CPU, RedisServer::start)?.map_err(|source| CompareError::Program {
            program: "redis-server",
            source,
        })?;
    let mut comparison = GeneratorComparison {
        plan,
        worker: Vec::new(),
        redis_benchmark: Vec::new(),
        per_core: Default::default(),
    };
    let address = server.address;
    let mut requests = 100_000;
    for _ in 0..plan.rounds.get() {
        let before = cpu_seconds_of_children();
        let theirs = on_cpu(LOAD_CPU, || run_redis_benchmark(plan, address, requests))?;
        let theirs = theirs.map_err(|source| CompareError::Program {
            program: "redis-benchmark",
            source,
        })?;
        comparison.per_core[1].push(requests as f64 / (cpu_seconds_of_children() - before));
        requests = (theirs * plan.turn.as_secs_f64()) as u64;
        comparison.redis_benchmark.push(theirs);
        let (ours, per_core) = on_cpu(LOAD_CPU, || run_ours(plan, address))??;
        comparison.worker.push(ours);
        comparison.per_core[0].push(per_core);
    }
    Ok(comparison)
}

/// Runs `work` on a thread that is pinned to `cpu`, as is everything that the thread starts.
fn on_cpu<T: Send>(cpu: usize, work: impl FnOnce() -> T + Send) -> Result<T, CompareError> {
    std::thread::scope(|scope| {
        let pinned = scope.spawn(move || {
            let mut cpus = CpuSet::new();
            cpus.set(cpu).map_err(CompareError::Cpus)?;
            sched_setaffinity(Pid::from_raw(0), &cpus).map_err(CompareError::Cpus)?;
            Ok(work())
        });
        pinned
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn run_redis_benchmark(plan: ComparisonPlan, server: SocketAddr, requests: u64) -> io::Result<f64> {
    let output = Command::new("redis-benchmark")
        .args(["-h", &server.ip().to_string()])
        .args(["-p", &server.port().to_string()])
        .args(["-c", &plan.connections.to_string()])
        .args(["-P", &plan.pipeline.to_string()])
        .args(["-n", &requests.to_string()])
        .args(["-t", "set", "-d", "16", "-r", "100000", "--csv"])
        .output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text.lines().find(|line| line.starts_with("\"SET\""));
    line.and_then(|line| line.split(',').nth(1))
        .and_then(|rate| rate.trim_matches('"').parse().ok())
        .ok_or_else(|| {
            io::Error::other(format!(
                "printed no rate for SET but {text:?} {:?}",
                String::from_utf8_lossy(&output.stderr)
            ))
        })
}

/// Runs the worker, and returns its requests per second of elapsed time and per second of CPU time.
fn run_ours(plan: ComparisonPlan, server: SocketAddr) -> Result<(f64, f64), LoadError> {
    let workload = Workload {
        clients: plan.connections.saturating_mul(plan.pipeline),
        connections: plan.connections,
        ..Workload::default()
    };
    let phases = [
        (Phase::Warmup, Span::millis(300)),
        (Phase::Baseline, plan.turn.into()),
    ];
    let job = LoadJob::new(DriverKind::Resp, vec![server], workload, &phases);
    let (sender, reports) = channel();
    let before = clock::cpu_time();
    run_worker(&job, ReportSender(sender))?;
    let cpu = (clock::cpu_time() - before).as_secs_f64();
    let (mut all, mut measured) = (0, 0);
    for report in reports {
        if let LoadReport::Interval(interval) = report {
            all += interval.ok;
            measured += if interval.phase == Phase::Baseline {
                interval.ok
            } else {
                0
            };
        }
    }
    Ok((measured as f64 / plan.turn.as_secs_f64(), all as f64 / cpu))
}

fn cpu_seconds_of_children() -> f64 {
    getrusage(UsageWho::RUSAGE_CHILDREN).map_or(f64::NAN, |used| {
        (used.user_time() + used.system_time()).num_microseconds() as f64 / 1e6
    })
}

fn median(numbers: &[f64]) -> f64 {
    let range = MedianRange::of(numbers.iter().copied());
    range.map_or(f64::NAN, |range| range.median)
}
