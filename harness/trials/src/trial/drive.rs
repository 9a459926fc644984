//! The loop of a trial, from the start of load to its end.

mod ending;
mod phase_plan;
mod running_faults;
mod settling;
mod status_polls;

use std::pin::pin;
use std::time::Duration;

use clusters::agent::clock;
use clusters::{Cluster, ClusterEvent, NodeError};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use results::{EventKind, LoadStart};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{broadcast, oneshot, watch};
use tokio::time::{Instant, interval, sleep_until};
use vocab::ids::NodeName;
use vocab::units::Span;
use workloads::LoadReport;

use super::announce;
use super::attempt::Trial;
use super::breakdown::Symptoms;
use super::deploy::{Deployment, Member};
use super::error::TrialError;
use super::events::{TrialObserver, TrialUpdate};
use super::fault::{ActiveFaults, FaultEvent, FaultEventKind};
use super::objection::Objection;
use super::own_metrics::MetricPolls;
use super::recorder::{TrialRecorder, event};
use super::roles::Roles;
use super::setup::{LedgerClients, ReadBack};
use super::workers::LoadWorkers;
use phase_plan::PhasePlan;
use running_faults::{FaultSchedule, RunningFaults};
use settling::Settling;
pub(super) use settling::overtime;
use status_polls::{Answer, StatusPolls};

/// Usage is sampled, and roles are asked for, this often.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// If the load cannot go on while the ledger is read, the members are asked this long before it ends.
const LEDGER_LEAD: Duration = Duration::from_secs(2);

/// The state of a trial's main loop, apart from the load.
pub(super) struct TrialContext<'a> {
    pub(super) deployment: &'a Deployment,
    pub(super) roles: Roles,
    pub(super) events: broadcast::Receiver<ClusterEvent>,
    pub(super) recorder: &'a mut TrialRecorder,
    pub(super) active: &'a ActiveFaults,
    pub(super) symptoms: &'a mut Symptoms,
    pub(super) live: &'a mut dyn FnMut(TrialUpdate<'_>),
    /// The ledger, until it is read.
    pub(super) ledger: Option<LedgerClients<'a>>,
    pub(super) read_back: Option<ReadBack<'a>>,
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
    let (read_now, when) = oneshot::channel();
    let reading = read_ledger(&mut context.ledger, &mut context.read_back, when);
    let mut running = RunningTrial {
        settling: Settling::of(trial.cell, context.recorder.files().record()),
        read_now: Some(read_now),
        are_results_over: false,
        trial,
        deployment,
        events: &mut context.events,
        phases: PhasePlan::new(trial.cell.phases.list(), overtime(trial.cell)),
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
    running.run_phases(load, &schedule, reading).await?;
    running.record_end().await?;
    running.sample_last().await?;
    running.await_restarts().await?;
    Ok(running.observer.invalid_reasons())
}

/// Keeps the ledger until it is told to read it, and who leads by then.
async fn read_ledger<'a>(
    ledger: &mut Option<LedgerClients<'a>>,
    found: &mut Option<ReadBack<'a>>,
    when: oneshot::Receiver<Option<NodeName>>,
) {
    let Some(clients) = ledger else { return };
    let leader = tokio::select! {
        leader = when => leader.unwrap_or_default(),
        never = clients.collect() => match never {},
    };
    if let Some(clients) = ledger.take() {
        *found = Some(clients.read_back(leader).await);
    }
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
    /// Present if the load goes on until it is told to end.
    settling: Option<Settling>,
    are_results_over: bool,
    /// Starts the reading of the ledger.
    read_now: Option<oneshot::Sender<Option<NodeName>>>,
}

impl<'a> RunningTrial<'a> {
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
        reading: impl Future<Output = ()>,
    ) -> Result<(), TrialError> {
        let (trial, deployment) = (self.trial, self.deployment);
        let member_roles = schedule.member_roles.clone();
        let mut announcing = pin!(announce::leaders(trial, deployment, member_roles));
        let mut sampling = start_sampling(trial, deployment);
        let mut poll_again = interval(SAMPLE_INTERVAL);
        let (mut reading, mut ending) = (pin!(reading), FuturesUnordered::new());
        let (mut done, mut is_read, mut is_ending) = (false, false, false);
        while !done || !self.faults.tasks.is_empty() || !is_read {
            self.give_up_if_broken()?;
            if done && self.faults.tasks.is_empty() {
                self.start_reading();
            } else if self.are_results_over && is_read && !std::mem::replace(&mut is_ending, true) {
                ending.push(load.end());
            }
            tokio::select! {
                report = load.next(), if !done => done = self.report(report?)?,
                () = &mut reading, if !is_read => is_read = true,
                Some(()) = ending.next() => {}
                () = sleep_until(schedule.zero + self.phases.next_moment()), if !done || !self.faults.tasks.is_empty() => self.observer.phase(self.phases.begin_next()?)?,
                Some(outcome) = self.faults.tasks.next() => outcome.or_else(|error| self.fault_failed(error))?,
                Some(event) = self.faults.events.recv() => self.fault_event(event)?,
                event = self.events.recv() => self.cluster_event(event)?,
                _ = poll_again.tick() => {
                    self.metrics.ask(deployment);
                    self.statuses.ask(deployment);
                }
                Some(answer) = self.metrics.next() => self.metrics.record(answer, self.observer.recorder)?,
                Some(answer) = self.statuses.next() => self.status(answer)?,
                Some(started) = sampling.next() => started?,
                never = &mut announcing => match never {},
            }
        }
        Ok(())
    }

    /// Handles a report of the load, and returns whether it was the last.
    fn report(&mut self, report: LoadReport) -> Result<bool, TrialError> {
        let LoadReport::Interval(interval) = &report else {
            return self.observer.report(report);
        };
        if self.are_results_over {
            return Ok(false);
        }
        let left = (self.trial.cell.phases.total().as_secs_f64())
            - interval.start.plus(interval.length).seconds();
        let may_end = self
            .settling
            .as_mut()
            .map(|settling| settling.add(interval));
        self.observer.report(report)?;
        if let Some(settling) = self.settling.as_ref().filter(|_| may_end == Some(true)) {
            let are_roles_clear = !self.had_one_leader || self.observer.roles.has_one_leader();
            // The numbers of a trial with a crash are not used.
            self.are_results_over = !self.observer.exits.unexpected().is_empty()
                || settling.is_over(self.observer.recorder.files().gaps(), are_roles_clear);
        }
        let is_last_chance =
            may_end.is_none() && self.trial.cell.must_catch_up && left <= LEDGER_LEAD.as_secs_f64();
        if self.are_results_over || is_last_chance {
            self.start_reading();
        }
        Ok(false)
    }

    fn start_reading(&mut self) {
        if let Some(read_now) = self.read_now.take() {
            // Nobody listens in a trial without a ledger.
            let _unheard = read_now.send(self.observer.roles.leader().cloned());
        }
    }

    fn fault_event(&mut self, event: FaultEvent) -> Result<(), TrialError> {
        if let (Some(settling), FaultEventKind::Event(kind, _)) = (&mut self.settling, &event.what)
            && self.deployment.member(&event.node).is_some()
        {
            settling.fault(*kind, &event.node, self.observer.recorder.time(event.at));
        }
        self.observer.fault_event(event)
    }

    fn status(&mut self, (member, answer): (&'a Member, Answer)) -> Result<(), TrialError> {
        let node = member.node().name();
        if let Some(settling) = &mut self.settling
            && (answer.is_ready() || self.observer.exits.has_left(node))
        {
            settling.member_is_back(node, self.observer.recorder.time(clock::now()));
        }
        self.statuses
            .record((member, answer), self.phases.current(), &mut self.observer)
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
