//! The single client that tests a set-up. It is an ordinary load worker, so it takes the same path as the load with every driver.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::time::Duration;

use clusters::agent::clock;
use history::Operation;
use tokio::time::{Instant, timeout_at};
use vocab::ids::Phase;
use vocab::terminal::escape_control;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::{Bytes, Share, Span};
use workloads::{Keys, LoadJob, LoadReport, NoticeKind, Workload};

use super::Setup;
use crate::trial::TrialError;
use crate::trial::workers::LoadWorkers;

/// The smallest value that identifies its write.
const MIN_VALUE: Bytes = Bytes(16);

/// The client ends by itself this long after the phases and the target's `start_within`, which bounds each test.
const LIFETIME_MARGIN: Duration = Duration::from_secs(300);

/// The requests that the client sends.
#[derive(Clone, Copy)]
pub(super) enum Requests {
    /// Writes of the load's largest value, each followed by a read.
    WritesAndReads,
    /// Small writes in quick succession.
    Writes,
}

pub(super) struct ProbeClient {
    load: LoadWorkers,
    zero: Monotonic,
    /// The maximum error of the client's timestamps relative to the controller's clock.
    pub(super) clock_error: Duration,
    last_problem: Option<String>,
}

impl ProbeClient {
    /// Returns whether the target's driver can have a client before those of the load.
    pub(super) fn is_possible(setup: Setup<'_>) -> bool {
        let driver = setup.cell.target.target().driver().capabilities();
        driver.paces_requests && driver.reconnects
    }

    /// Starts at the first of `servers`.
    pub(super) async fn start(
        setup: Setup<'_>,
        servers: Vec<SocketAddr>,
        requests: Requests,
    ) -> Result<ProbeClient, TrialError> {
        let (target, load) = (setup.cell.target.target(), &setup.cell.workload);
        let node = setup.cluster.clients().next();
        let node = node.ok_or_else(|| TrialError::Load("the cluster has no client node".into()))?;
        // Nobody else may write the sampled keys.
        let key = load.sample_keys;
        let (write, value, rest) = match requests {
            Requests::WritesAndReads => (0.5, load.value.max(MIN_VALUE), Span::millis(25)),
            Requests::Writes => (1.0, MIN_VALUE, Span::millis(5)),
        };
        let workload = Workload {
            clients: NonZeroU32::MIN,
            connections: NonZeroU32::MIN,
            write: Share::from_fraction(write).expect("it is from 0 to 1"),
            value,
            think: Some(Span::millis(1)),
            keys: Keys::Uniform {
                count: u64::from(key) + 1,
            },
            sample_keys: key.saturating_add(1),
            exactly_once: load.exactly_once,
            ..Workload::default()
        };
        let lifetime = target.start_within().duration()
            + setup.cell.phases.total().duration()
            + LIFETIME_MARGIN;
        let job = LoadJob {
            settings: setup.deployment.driver_settings(),
            rest: Some(rest),
            probe_key: Some(key.into()),
            ..LoadJob::new(
                target.driver(),
                servers,
                workload,
                &[(Phase::Warmup, lifetime.into())],
            )
        };
        let (load, start) = LoadWorkers::start_one(node, &job).await?;
        Ok(ProbeClient {
            load,
            zero: start.monotonic,
            clock_error: node.clock().error(),
            last_problem: None,
        })
    }

    /// Returns the current time on the time base of the client's operations.
    pub(super) fn now(&self) -> TrialTime {
        TrialTime::from_nanos(clock::now().nanos() as i64 - self.zero.nanos() as i64)
    }

    /// The next operation that ends, or `None` at the deadline. Failed reads are not reported.
    pub(super) async fn next(
        &mut self,
        deadline: Instant,
    ) -> Result<Option<Operation>, TrialError> {
        while let Ok(report) = timeout_at(deadline, self.load.next()).await {
            match report? {
                LoadReport::Operation(operation) => return Ok(Some(operation)),
                LoadReport::Notice(notice)
                    if !matches!(
                        notice.kind,
                        NoticeKind::ClientsMissing | NoticeKind::ClientsBack
                    ) =>
                {
                    self.last_problem = Some(escape_control(&notice.detail));
                }
                LoadReport::Failed { message } => return Err(TrialError::Load(message)),
                LoadReport::Done(_) => {
                    return Err(TrialError::Load("the client has ended early".to_owned()));
                }
                _ => {}
            }
        }
        Ok(None)
    }

    /// Adds the last error that the client met, if any, to a statement.
    pub(super) fn with_last_error(&self, statement: &str) -> String {
        match &self.last_problem {
            Some(problem) => format!("{statement} (last error: {problem})"),
            None => statement.to_owned(),
        }
    }

    pub(super) async fn stop(self) {
        self.load.stop().await;
    }
}
