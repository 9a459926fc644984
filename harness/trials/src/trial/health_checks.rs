//! A few impatient clients beside the load, which time an outage.
//!
//! The load's clients can all be waiting for a stopped member, and then find its successor only when they give up. That wait is
//! depbench's, and must not pass for the system's outage.

use std::convert::Infallible;
use std::num::NonZeroU32;

use history::Output;
use results::OpKind;
use vocab::ids::Phase;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::{Share, Span};
use workloads::{Arrivals, LoadJob, LoadReport, Mode, PhaseSegment, Workload};

use super::announce::leader_file;
use super::attempt::Trial;
use super::deploy::Deployment;
use super::error::TrialError;
use super::recorder::TrialRecorder;
use super::roles::Roles;
use super::setup::single_key_load;
use super::workers::{self, LoadWorkers};

/// This times an outage to a tenth of a second, and is small beside most loads.
const RATE: &str = "10/s";

/// An outage can seem longer by about this much. If the system takes longer to answer, only the load shows that it works.
const TIMEOUT: Span = Span::millis(400);

/// This many clients keep up the rate even if every request times out.
const CLIENTS: NonZeroU32 = NonZeroU32::new(5).expect("5 is not zero");

/// The checks are stopped with the load, whose preload may take this long.
const MAX_PRELOAD: Span = Span::seconds(3600);

pub(super) struct HealthChecks {
    worker: LoadWorkers,
    zero: Monotonic,
    /// When each successful request ended, counted from `zero`.
    served: Vec<(TrialTime, OpKind)>,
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
        let write = match (load.kinds().contains(&OpKind::Write), load.has_reads()) {
            (true, true) => 0.5,
            (true, false) => 1.0,
            (false, _) => 0.0,
        };
        let (key, single) = single_key_load(load);
        let mut job = LoadJob {
            workload: Workload {
                clients: CLIENTS,
                connections: CLIENTS,
                write: Share::from_fraction(write).expect("it is from 0 to 1"),
                mode: Mode::Open {
                    rate: RATE.parse().expect("it is a rate"),
                    arrivals: Arrivals::Constant,
                },
                timeout: TIMEOUT,
                ..single
            },
            probe_key: Some(key),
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
            served: Vec::new(),
        }))
    }

    /// Reads the results for as long as it is polled. If the checks break down, an outage can only seem longer.
    pub(super) async fn collect(&mut self) -> Infallible {
        loop {
            match self.worker.next().await {
                Ok(LoadReport::Operation(operation)) => match operation.output {
                    Output::Ok => self.served.push((operation.returned, OpKind::Write)),
                    Output::Value(_) => self.served.push((operation.returned, OpKind::Read)),
                    Output::Unknown => {}
                },
                Ok(LoadReport::Done(_)) | Err(_) => return std::future::pending().await,
                Ok(_) => {}
            }
        }
    }

    /// Stops the checks, and records their results.
    pub(super) async fn finish(mut self, recorder: &mut TrialRecorder) -> Result<(), TrialError> {
        self.worker.stop().await;
        let offset = recorder.time(self.zero).nanos();
        for (at, _) in &mut self.served {
            *at = TrialTime::from_nanos(at.nanos() + offset);
        }
        Ok(recorder.files().health_checks(&self.served)?)
    }
}

fn are_needed(trial: &Trial<'_>, roles: &Roles) -> bool {
    let (cell, load) = (trial.cell, &trial.cell.workload);
    let driver = cell.target.target().driver().capabilities();
    cell.faults.iter().any(|fault| fault.kind.stops_member())
        // Any other timeout describes the user's own clients, whose wait is part of the question.
        && load.timeout == Workload::default().timeout
        // With shards, one key says nothing about the others.
        && roles.claimants().len() == 1
        && cell.phases.paired.is_none()
        && load.command.is_none()
        && driver.paces_requests
        && driver.reconnects
}
