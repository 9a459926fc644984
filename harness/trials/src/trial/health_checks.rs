//! A few impatient clients beside the load, which time an outage.
//!
//! The load's clients can all be waiting for a stopped member, and then find its successor only when they give up. That wait is
//! depbench's, and must not pass for the system's outage. The checks have the load's keys and operations, so that they fail where
//! it does.

use std::convert::Infallible;
use std::num::NonZeroU32;

use results::OpKind;
use vocab::ids::Phase;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::Span;
use workloads::report::HealthCheck;
use workloads::{Arrivals, LoadJob, LoadReport, Mode, PhaseSegment, WorkerIndex, Workload};

use super::announce::leader_file;
use super::attempt::Trial;
use super::deploy::Deployment;
use super::error::TrialError;
use super::recorder::TrialRecorder;
use super::roles::Roles;
use super::workers::{self, LoadWorkers};

/// This times an outage to a tenth of a second, and is small beside most loads.
const RATE: &str = "10/s";

/// An outage can seem longer by about this much. If the system takes longer to answer, only the load shows that it works.
const TIMEOUT: Span = Span::millis(400);

/// This many clients keep up the rate even if every request times out.
const CLIENTS: NonZeroU32 = NonZeroU32::new(5).expect("5 is not zero");

/// The checks are stopped with the load, whose preload may take this long.
const MAX_PRELOAD: Span = Span::seconds(3600);

/// A success counts only as one of this many in a row. A system that serves only its cached keys stops every client of
/// the load, although some checks succeed.
const STREAK: usize = 11;

/// The checks insert the keys of this worker, which lie far beyond those of the load.
const WORKER: WorkerIndex = WorkerIndex {
    index: 4_000_000_000,
    count: 1,
};

pub(super) struct HealthChecks {
    worker: LoadWorkers,
    zero: Monotonic,
    /// Their times count from `zero`.
    ended: Vec<HealthCheck>,
    /// The error that tells of the death of the worker, after which an outage would seem longer than it was.
    death: Option<TrialError>,
}

impl HealthChecks {
    /// Starts the checks if the trial needs them.
    pub(super) async fn start(
        trial: &Trial<'_>,
        deployment: &Deployment,
        roles: &Roles,
    ) -> Result<Option<HealthChecks>, TrialError> {
        let node = trial.cluster.clients().next();
        let Some(node) = node.filter(|_| are_needed(trial, roles)) else {
            return Ok(None);
        };
        let load = &trial.cell.workload;
        let clients = if trial
            .cell
            .target
            .target()
            .driver()
            .keeps_abandoned_requests()
        {
            NonZeroU32::MIN
        } else {
            CLIENTS
        };
        let mut job = LoadJob {
            workload: Workload {
                clients,
                connections: clients,
                mode: Mode::Open {
                    rate: RATE.parse().expect("it is a rate"),
                    arrivals: Arrivals::Constant,
                },
                timeout: TIMEOUT,
                sample_keys: 0,
                preload: None,
                retries: None,
                sticky: false,
                think: None,
                reconnect_every: None,
                rate_changes: Vec::new(),
                ..load.clone()
            },
            checks_beside: Some(load.sample_keys),
            worker: WORKER,
            leader_file: Some(leader_file(node)),
            seed: !trial.seed,
            hold: false,
            ..workers::order(trial, deployment, roles.leader(), 0, 1)
        };
        let (phase, length) = (Phase::Warmup, MAX_PRELOAD);
        job.segments.insert(0, PhaseSegment { phase, length });
        let (worker, start) = LoadWorkers::start_one(node, &job).await?;
        Ok(Some(HealthChecks {
            worker,
            zero: start.monotonic,
            ended: Vec::new(),
            death: None,
        }))
    }

    /// Reads the results for as long as it is polled. If the checks break down, an outage can only seem longer.
    pub(super) async fn collect(&mut self) -> Infallible {
        loop {
            match self.worker.next().await {
                Ok(LoadReport::Check(check)) => self.ended.push(check),
                Err(death @ TrialError::WorkerDied { .. }) => {
                    self.death = Some(death);
                    break;
                }
                Ok(LoadReport::Done(_) | LoadReport::Failed { .. }) | Err(_) => break,
                Ok(_) => {}
            }
        }
        std::future::pending().await
    }

    /// Stops the checks, and records their results. Returns the death of their worker, if it has died.
    pub(super) async fn finish(
        self,
        recorder: &mut TrialRecorder,
    ) -> Result<Option<TrialError>, TrialError> {
        self.worker.stop().await;
        let offset = recorder.time(self.zero).nanos();
        let mut served = in_streaks(self.ended);
        for (at, _) in &mut served {
            *at = TrialTime::from_nanos(at.nanos() + offset);
        }
        recorder.files().health_checks(&served)?;
        Ok(self.death)
    }
}

/// Returns the successes in a row that one member kept up for one kind of operation, in the order of time. The last row may be short.
fn in_streaks(mut checks: Vec<HealthCheck>) -> Vec<(TrialTime, OpKind)> {
    checks.sort_by_key(|check| (check.kind, check.server, check.sent));
    let mut served = Vec::new();
    for own in checks.chunk_by(|a, b| (a.kind, a.server) == (b.kind, b.server)) {
        let rows = own.rsplit(|check| check.served.is_none()).enumerate();
        let streaks = rows.filter(|(place, row)| *place == 0 || row.len() >= STREAK);
        let checks = streaks.flat_map(|(_, row)| row);
        served.extend(checks.filter_map(|check| Some((check.served?, check.kind))));
    }
    served.sort_unstable();
    served
}

fn are_needed(trial: &Trial<'_>, roles: &Roles) -> bool {
    let (cell, load) = (trial.cell, &trial.cell.workload);
    let driver = cell.target.target().driver().capabilities();
    cell.faults.iter().any(|fault| fault.kind.stops_member())
        // Any other timeout describes the user's own clients, whose wait is part of the question.
        && load.timeout == Workload::default().timeout
        // With shards, the checks of one member say nothing about the others.
        && roles.claimants().len() == 1
        && load.command.is_none()
        && driver.paces_requests
        && driver.reconnects
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the numbers of the checks that count. In `outcomes`, a letter is a success at that member, and a dot is a failure at
    /// the member `a`.
    fn counted(outcomes: &str) -> Vec<i64> {
        let checks = (0..).zip(outcomes.bytes()).map(|(number, outcome)| {
            let at = TrialTime::from_nanos(number);
            HealthCheck {
                kind: OpKind::Read,
                server: Some(([127, 0, 0, 1], outcome.max(b'a').into()).into()),
                sent: at,
                served: (outcome != b'.').then_some(at),
            }
        });
        Vec::from_iter(
            in_streaks(checks.collect())
                .iter()
                .map(|(at, _)| at.nanos()),
        )
    }

    #[test]
    fn only_successes_that_the_same_member_keeps_up_count() {
        assert_eq!(counted("..aa.aaa.aaaaaaaaaa."), [0; 0]);
        // A later outage does not reach back.
        assert_eq!(counted("..aaaaaaaaaaa."), Vec::from_iter(2..13));
        assert_eq!(counted("..a.aa"), [4, 5]);
        assert_eq!(counted("..b.b."), [2, 4]);
    }
}
