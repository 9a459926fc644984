//! The single client whose latency reveals what a request waits for.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::pin::pin;
use std::time::Duration;

use clusters::Node;
use clusters::agent::clock;
use experiment::Cell;
use results::{Interval, Latency, OpKind};
use tokio::time::timeout;
use vocab::ids::Phase;
use vocab::time::Monotonic;
use vocab::units::Span;
use workloads::report::{LoadReport, NoticeKind};
use workloads::{LoadJob, Workload};

use crate::trial::TrialError;
use crate::trial::deploy::Deployment;
use crate::trial::workers::LoadWorkers;

/// A window needs more successes than this for each error. Its latencies leave out the failed requests, so they mislead if many
/// fail, but a stray error should not cost the window.
const SUCCESSES_PER_ERROR: u64 = 4;

/// The mean of the random part of the pause before a request, which keeps requests out of step with a server's timers.
const THINK: Span = Span::millis(8);

/// A window continues until it has this many responses.
const MIN_ANSWERS: u64 = 5;

/// How long a window waits for an answer. The pause and two waits of the longest `--delay` must fit into it.
const ANSWER_TIMEOUT: Span = Span::seconds(2);

/// The timeout for a report from the worker, which normally reports ten times a second.
const REPORT_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the lower quartile of a window's latency. A required wait affects even the fast requests, whereas background
/// flushes or other work on the machine delay only some.
pub(super) fn typical_ms(window: Option<Latency>) -> Option<f64> {
    window?.quantile_ms(0.25)
}

pub(super) struct Client {
    job: LoadJob,
    load: LoadWorkers,
    zero: Monotonic,
    /// Whether a member has redirected the client.
    pub(super) was_redirected: bool,
    /// Whether a member has answered with an error.
    pub(super) was_refused: bool,
    /// The last problem that the client reported.
    pub(super) problem: Option<String>,
}

impl Client {
    /// Starts requests of one kind. They end by themselves after `length`.
    pub(super) async fn start(
        node: &Node,
        cell: &Cell,
        deployment: &Deployment,
        servers: Vec<SocketAddr>,
        operation: OpKind,
        length: Duration,
        rest: Span,
    ) -> Result<Client, TrialError> {
        let write = if operation == OpKind::Write {
            "100%"
        } else {
            "0%"
        };
        // Several keys could belong to different shards, which wait for different members.
        let mix =
            serde_json::json!({"write": write, "keys": {"uniform": {"count": 1}}}).to_string();
        let workload = Workload {
            clients: NonZeroU32::MIN,
            connections: NonZeroU32::MIN,
            value: cell.workload.value,
            exactly_once: cell.workload.exactly_once,
            think: Some(THINK),
            timeout: ANSWER_TIMEOUT,
            ..serde_json::from_slice(mix.as_bytes()).expect("these are fields of a workload")
        };
        let job = LoadJob {
            rest: Some(rest),
            settings: deployment.driver_settings(),
            windows: Some(Span::seconds(1)),
            ..LoadJob::new(
                cell.target.target().driver(),
                servers,
                workload,
                &[(Phase::Fault, length.into())],
            )
        };
        let (load, start) = LoadWorkers::start_one(node, &job).await?;
        Ok(Client {
            job,
            load,
            zero: start.monotonic,
            was_redirected: false,
            was_refused: false,
            problem: None,
        })
    }

    /// Makes the client pause for as long as the delay before each request. Otherwise a request would queue behind a
    /// flush that the one before has left running, and a store that answers before it flushes would pass for durable.
    pub(super) async fn rest_for(&mut self, node: &Node, delay: Span) -> Result<(), TrialError> {
        if self.job.rest.replace(delay) != Some(delay) {
            std::mem::take(&mut self.load).stop().await;
            let (load, start) = LoadWorkers::start_one(node, &self.job).await?;
            (self.load, self.zero) = (load, start.monotonic);
        }
        Ok(())
    }

    /// Measures the latencies of a window that begins after `washout`. Returns `None` if requests fail or get no
    /// response.
    pub(super) async fn window(
        &mut self,
        washout: Duration,
        length: Duration,
    ) -> Result<Option<Latency>, TrialError> {
        let begin = clock::now().since(self.zero) + washout;
        let (mut latency, mut errors) = (Latency::new(), 0);
        let (mut covered, mut silence) = (Duration::ZERO, Duration::ZERO);
        while covered < length || latency.count() < MIN_ANSWERS {
            let tick = self.next_tick().await?;
            if Duration::from_nanos(tick.start.nanos().max(0) as u64) < begin {
                continue;
            }
            latency.merge(&tick.latency);
            errors += tick.error_count();
            covered += tick.length.duration();
            silence = if tick.ok > 0 {
                Duration::ZERO
            } else {
                silence + tick.length.duration()
            };
            if silence > ANSWER_TIMEOUT.duration() {
                return Ok(None);
            }
        }
        Ok((SUCCESSES_PER_ERROR * errors < latency.count()).then_some(latency))
    }

    /// Runs `work`. Reports are read meanwhile, because unread ones would block the responses of the client's node.
    pub(super) async fn beside<T>(
        &mut self,
        work: impl Future<Output = Result<T, TrialError>>,
    ) -> Result<T, TrialError> {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done,
                tick = self.next_tick() => drop(tick?),
            }
        }
    }

    async fn next_tick(&mut self) -> Result<Interval, TrialError> {
        loop {
            let silent = |_| TrialError::Load("the client has stopped reporting".to_owned());
            match timeout(REPORT_TIMEOUT, self.load.next())
                .await
                .map_err(silent)??
            {
                LoadReport::Interval(tick) => return Ok(tick),
                LoadReport::Notice(notice) => {
                    self.was_redirected |= notice.kind == NoticeKind::Redirected;
                    self.was_refused |= notice.kind == NoticeKind::Refused;
                    self.problem = Some(notice.detail);
                }
                LoadReport::Failed { message } => return Err(TrialError::Load(message)),
                LoadReport::Done(_) => {
                    return Err(TrialError::Load("the client has ended early".to_owned()));
                }
                _ => {}
            }
        }
    }

    pub(super) async fn stop(self) {
        self.load.stop().await;
    }
}
