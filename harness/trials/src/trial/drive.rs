//! The loop of a trial, from the start of load to its end.

mod ending;
mod phase_plan;
mod running_faults;
mod status_polls;

use std::pin::pin;
use std::time::Duration;

use clusters::agent::clock;
use clusters::{Cluster, ClusterEvent, NodeError};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use results::{EventKind, LoadStart};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{broadcast, watch};
use tokio::time::{Instant, interval, sleep_until};
use vocab::units::Span;

use super::announce;
use super::attempt::Trial;
use super::breakdown::Symptoms;
use super::deploy::Deployment;
use super::error::TrialError;
use super::events::{TrialObserver, TrialUpdate};
use super::fault::ActiveFaults;
use super::objection::Objection;
use super::own_metrics::MetricPolls;
use super::recorder::{TrialRecorder, event};
use super::roles::Roles;
use super::workers::LoadWorkers;
use phase_plan::PhasePlan;
use running_faults::{FaultSchedule, RunningFaults};
use status_polls::StatusPolls;

/// Usage is sampled, and roles are asked for, this often.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// The state of a trial's main loop, apart from the load.
pub(super) struct TrialContext<'a> {
    pub(super) deployment: &'a Deployment,
    pub(super) roles: Roles,
    pub(super) events: broadcast::Receiver<ClusterEvent>,
    pub(super) recorder: &'a mut TrialRecorder,
    pub(super) active: &'a ActiveFaults,
    pub(super) symptoms: &'a mut Symptoms,
    pub(super) live: &'a mut dyn FnMut(TrialUpdate<'_>),
}

/// Runs a trial from the start of the load to its end.
pub(super) async fn drive(
    trial: &Trial<'_>,
    context: &mut TrialContext<'_>,
    load: &mut LoadWorkers,
    start: LoadStart,
) -> Result<Vec<Objection>, TrialError> {
    let (deployment, symptoms) = (context.deployment, &mut *context.symptoms);
    let age = clock::now().since(start.monotonic);
    let zero = Instant::now().checked_sub(age).unwrap_or_else(Instant::now);
    let names = deployment.names();
    let (member_roles, watched) = watch::channel(context.roles.of(&names));
    let schedule = FaultSchedule::new(trial, zero, watched);
    let mut running = RunningTrial {
        trial,
        deployment,
        events: &mut context.events,
        phases: PhasePlan::new(trial.cell.phases.list()),
        faults: schedule.start(trial, deployment, context.active, &symptoms.first_order),
        statuses: StatusPolls::default(),
        metrics: MetricPolls::default(),
        had_one_leader: context.roles.claimants().len() == 1,
        observer: TrialObserver {
            recorder: context.recorder,
            live: context.live,
            roles: &mut context.roles,
            member_roles,
            names: &names,
            clients: trial.cell.workload.clients,
            service: &mut symptoms.service,
            exits: &mut symptoms.exits,
            objections: Vec::new(),
        },
    };
    running.record_start(start)?;
    running.run_phases(load, &schedule).await?;
    running.record_end().await?;
    running.sample_last().await?;
    running.await_restarts().await?;
    Ok(running.observer.invalid_reasons())
}

/// A trial whose load has started.
struct RunningTrial<'a> {
    trial: &'a Trial<'a>,
    deployment: &'a Deployment,
    events: &'a mut broadcast::Receiver<ClusterEvent>,
    phases: PhasePlan,
    faults: RunningFaults<'a>,
    statuses: StatusPolls<'a>,
    metrics: MetricPolls<'a>,
    /// Whether exactly one member claimed to lead when the load started.
    had_one_leader: bool,
    observer: TrialObserver<'a>,
}

impl RunningTrial<'_> {
    fn record_start(&mut self, start: LoadStart) -> Result<(), TrialError> {
        let roles = self.observer.roles.of(self.observer.names).into_iter();
        let roles = roles.filter_map(|(node, role)| Some((node, role?)));
        self.observer.recorder.files().roles(roles);
        let mut started = event(EventKind::LoadStarted);
        started.node = self.observer.roles.leader().cloned();
        self.observer.event(start.monotonic, started)
    }

    /// Handles everything that happens, until the load and all faults have ended.
    ///
    /// No branch may wait for a node, because the load's unread output would block the node's response.
    async fn run_phases(
        &mut self,
        load: &mut LoadWorkers,
        schedule: &FaultSchedule,
    ) -> Result<(), TrialError> {
        let (trial, deployment) = (self.trial, self.deployment);
        let member_roles = schedule.member_roles.clone();
        let mut announcing = pin!(announce::leaders(trial, deployment, member_roles));
        let mut sampling = start_sampling(trial, deployment);
        let mut poll_again = interval(SAMPLE_INTERVAL);
        let mut done = false;
        while !done || !self.faults.tasks.is_empty() {
            self.give_up_if_broken()?;
            tokio::select! {
                report = load.next(), if !done => done = self.observer.report(report?)?,
                () = sleep_until(schedule.zero + self.phases.next_moment()) => self.observer.phase(self.phases.begin_next()?)?,
                Some(outcome) = self.faults.tasks.next() => outcome.or_else(|error| self.fault_failed(error))?,
                Some(event) = self.faults.events.recv() => self.observer.fault_event(event)?,
                event = self.events.recv() => self.cluster_event(event)?,
                _ = poll_again.tick() => {
                    self.metrics.ask(deployment);
                    self.statuses.ask(deployment);
                }
                Some(answer) = self.metrics.next() => self.metrics.record(answer, self.observer.recorder)?,
                Some(answer) = self.statuses.next() => self.statuses.record(answer, self.phases.current(), &mut self.observer)?,
                Some(started) = sampling.next() => started?,
                never = &mut announcing => match never {},
            }
        }
        Ok(())
    }

    fn give_up_if_broken(&self) -> Result<(), TrialError> {
        let ended_early =
            !self.observer.exits.is_empty() && self.faults.first_order.get().is_none();
        if (ended_early || self.observer.service.fell_silent_early()) && self.trial.may_end_early()
        {
            let reasons = self.observer.invalid_reasons();
            return Err(TrialError::Broken(Objection::join(&reasons)));
        }
        Ok(())
    }

    /// Fails with the root cause. A fault most likely fails because its node or its server is gone, so those are checked first.
    fn fault_failed(&mut self, error: TrialError) -> Result<(), TrialError> {
        check_agents(self.trial.cluster)?;
        self.record_queued_fault_events()?;
        while let Ok(event) = self.events.try_recv() {
            self.observer.cluster_event(event, self.deployment)?;
        }
        let exit = self.observer.exits.unexpected().into_iter().next();
        Err(exit.map_or(error, |exit| TrialError::Broken(exit.into())))
    }

    fn record_queued_fault_events(&mut self) -> Result<(), TrialError> {
        while let Ok(event) = self.faults.events.try_recv() {
            self.observer.fault_event(event)?;
        }
        Ok(())
    }

    fn cluster_event(&mut self, event: Result<ClusterEvent, RecvError>) -> Result<(), TrialError> {
        match event {
            Ok(event) => self.observer.cluster_event(event, self.deployment),
            // Some events were dropped. Exits are the ones that matter, and the process handles record them too.
            Err(RecvError::Lagged(_)) => self.observer.main_exits(self.deployment),
            Err(RecvError::Closed) => Ok(()),
        }
    }
}

/// Returns the requests that make each node report its usage regularly.
fn start_sampling(
    trial: &Trial<'_>,
    deployment: &Deployment,
) -> FuturesUnordered<impl Future<Output = Result<(), NodeError>>> {
    let has_faults = !trial.cell.faults.is_empty();
    let requests = trial.cluster.nodes().map(|node| {
        let observe = deployment
            .observation_order(trial.cluster, node)
            .filter(|_| has_faults);
        node.sample_with(Span::from(SAMPLE_INTERVAL), has_faults, observe)
    });
    requests.collect()
}

/// Fails if a node has lost its agent.
fn check_agents(cluster: &Cluster) -> Result<(), NodeError> {
    for node in cluster.nodes() {
        if let Some(reason) = node.lost() {
            let node = node.name().clone();
            return Err(NodeError::Lost { node, reason });
        }
    }
    Ok(())
}
