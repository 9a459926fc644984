//! Runs the [health checks](workloads::health_check) beside the load.

use std::convert::Infallible;

use vocab::ids::Phase;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::Span;
use workloads::report::HealthCheck;
use workloads::{LoadJob, LoadReport, PhaseSegment, Workload, health_check};

use super::announce::leader_file;
use super::attempt::Trial;
use super::deploy::Deployment;
use super::error::TrialError;
use super::recorder::TrialRecorder;
use super::roles::Roles;
use super::workers::{self, LoadWorkers};

/// The checks are stopped with the load, whose preload may take this long.
const MAX_PRELOAD: Span = Span::seconds(3600);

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
        let mut job = LoadJob {
            leader_file: Some(leader_file(node)),
            ..health_check::job(&workers::order(trial, deployment, roles.leader(), 0, 1))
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
        let mut served = health_check::in_streaks(self.ended);
        for (at, _) in &mut served {
            *at = TrialTime::from_nanos(at.nanos() + offset);
        }
        recorder.files().health_checks(&served)?;
        Ok(self.death)
    }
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
