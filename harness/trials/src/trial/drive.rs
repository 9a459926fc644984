//! The loop of a trial, from the start of load to its end.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;

use clusters::agent::clock;
use clusters::{Cluster, ClusterEvent, NodeError, NodeEvent};
use faults::spec::Reaction;
use futures_util::future::{LocalBoxFuture, join_all};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt, TryFutureExt};
use results::{EventKind, LoadStart, PhaseSpan, SampleScope, TrialEvent};
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::{Instant, interval, sleep, sleep_until, timeout};
use vocab::ids::{NodeName, Phase, Role};
use vocab::time::TrialTime;
use vocab::units::Span;
use workloads::report::LoadReport;

use super::announce;
use super::attempt::Trial;
use super::breakdown::Symptoms;
use super::deploy::Deployment;
use super::error::TrialError;
use super::events::{TrialObserver, TrialUpdate};
use super::exits::RESTART_GRACE;
use super::fault::{ActiveFaults, FaultRunner, MemberRoles, SwitchedFault};
use super::objection::Objection;
use super::own_metrics::MetricPolls;
use super::recorder::{TrialRecorder, event};
use super::roles::Roles;
use super::service::HUNG_AFTER;
use super::windows::{Conductor, Cue, WindowMeter};
use super::workers::LoadWorkers;

/// How long after the end of the last phase the worker must have said that it is done.
const DONE_TIMEOUT: Duration = Duration::from_secs(30);

/// Usage is sampled, and roles are asked for, this often.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// How long to wait for the last samples.
const LAST_SAMPLE_TIMEOUT: Duration = Duration::from_secs(1);

/// How often a member is asked whether its server is back after the load.
const RESTART_POLL_INTERVAL: Duration = Duration::from_millis(200);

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
    let TrialContext {
        deployment,
        roles,
        events,
        recorder,
        active,
        symptoms,
        live,
    } = context;
    let first_order = &symptoms.first_order;
    let age = clock::now().since(start.monotonic);
    let zero = Instant::now().checked_sub(age).unwrap_or_else(Instant::now);
    let (fault_events, mut reported) = mpsc::unbounded_channel();
    let names = deployment.names();
    let (member_roles, watched) = watch::channel::<MemberRoles>(roles.of(&names));
    let meter = RefCell::new(super::windows::meter(trial.cell));
    let faults = Vec::from_iter(trial.cell.faults.iter().flat_map(|fault| {
        let phase = trial.cell.phases.length(fault.during).unwrap_or_default();
        fault.turns(phase, &watched.borrow())
    }));
    let runners = faults.iter().map(|spec| FaultRunner {
        spec,
        deployment,
        phases: &trial.cell.phases,
        start: zero,
        receiver: OnceCell::new(),
        seed: trial.seed,
        sites: trial.cluster.injection_sites(),
        member_roles: watched.clone(),
        fault_events: fault_events.clone(),
        active: active.clone(),
        first_order,
        // Another fault may raise the demand of this one's victim later, for example by making it the leader.
        may_give_up: trial.may_end_early() && trial.cell.faults.len() == 1 && spec.allow.is_empty(),
        may_lose_members: trial
            .cell
            .faults
            .iter()
            .any(|fault| fault.allow.contains(&Reaction::Exit)),
    });
    let (cues, mut cued) = mpsc::unbounded_channel();
    let mut runners = run_faults(trial, runners.collect(), zero, &meter, cues);
    let mut announcing = pin!(announce::leaders(trial, deployment, watched));
    drop(fault_events);

    let mut observer = TrialObserver {
        recorder,
        live,
        roles,
        member_roles,
        names: &names,
        clients: trial.cell.workload.clients,
        service: &mut symptoms.service,
        meter: &meter,
        joiners: Default::default(),
        exits: &mut symptoms.exits,
        objections: Vec::new(),
    };
    let mut started = event(EventKind::LoadStarted);
    started.node = observer.roles.leader().cloned();
    observer.event(start.monotonic, started)?;
    // The requests are not awaited here, because the output of the load must be read meanwhile.
    let nodes = trial.cluster.nodes();
    let has_faults = !trial.cell.faults.is_empty();
    let mut sampling: FuturesUnordered<_> = nodes
        .map(|node| {
            let observe = deployment
                .observation_order(trial.cluster, node)
                .filter(|_| has_faults);
            node.sample_with(Span::from(SAMPLE_INTERVAL), has_faults, observe)
        })
        .collect();
    let mut phases = PhasePlan::new(trial.cell.longest_phases());
    // A member that is slow to answer must not delay the status of the others.
    let (mut polls, mut asked) = (FuturesUnordered::new(), BTreeSet::new());
    // Members that miss a poll in the baseline are asked again, with a longer timeout, because most of them are merely
    // busy.
    let (mut second_polls, mut doubted) = (FuturesUnordered::new(), BTreeSet::new());
    let mut metrics = MetricPolls::default();
    let had_one_leader = observer.roles.claimants().len() == 1;
    let mut in_baseline = false;
    let mut poll_again = interval(SAMPLE_INTERVAL);
    let mut done = false;
    while !done || !runners.is_empty() {
        let has_ended = !observer.exits.is_empty();
        let is_broken =
            (has_ended && first_order.get().is_none()) || observer.service.fell_silent_early();
        if is_broken && trial.may_end_early() {
            let reasons = observer.invalid_reasons();
            return Err(TrialError::Broken(Objection::join(&reasons)));
        }
        tokio::select! {
            report = load.next(), if !done => {
                let report = report?;
                if let LoadReport::FaultPhaseEnds { at } = report {
                    phases.end_fault_phase(at);
                }
                done = observer.report(report)?;
            }
            Some(outcome) = runners.next() => {
                if let Err(error) = outcome {
                    // The fault most likely failed because its node or its server is gone, so those are checked first.
                    check_agents(trial.cluster)?;
                    while let Ok(event) = reported.try_recv() {
                        observer.fault_event(event)?;
                    }
                    while let Ok(event) = events.try_recv() {
                        observer.cluster_event(event, deployment)?;
                    }
                    let exit = observer.exits.unexpected().into_iter().next();
                    return Err(exit.map_or(error, |exit| TrialError::Broken(exit.into())));
                }
            }
            never = &mut announcing => match never {},
            Some(cue) = cued.recv() => match cue {
                Cue::Window(which) => observer.event_now(event(EventKind::WindowStarted).with_detail(which))?,
                Cue::Note(note) => (observer.live)(TrialUpdate::Note(&note)),
                // This is not awaited either, because unread output of the load would block the response.
                Cue::EndPhase => runners.push(load.end_fault_phase().boxed_local()),
            },
            Some(event) = reported.recv() => observer.fault_event(event)?,
            Some(asked) = sampling.next() => asked?,
            event = events.recv() => match event {
                Ok(event) => observer.cluster_event(event, deployment)?,
                // Some events were dropped. Exits are the ones that matter, and the process handles record them too.
                Err(broadcast::error::RecvError::Lagged(_)) => observer.main_exits(deployment)?,
                Err(broadcast::error::RecvError::Closed) => {}
            },
            Some(answer) = metrics.next() => metrics.record(answer, observer.recorder)?,
            _ = poll_again.tick() => {
                metrics.ask(deployment);
                for member in &deployment.members {
                    let node = member.node().name();
                    if asked.insert(node) {
                        polls.push(async move {
                            let status = member.status().await;
                            let children = member.children().await;
                            (member, status.ok().and_then(Result::ok), children.ok())
                        });
                    }
                }
            }
            Some((member, status, children)) = polls.next() => {
                let node = member.node().name();
                asked.remove(node);
                if in_baseline && status.is_none() && doubted.insert(node) {
                    second_polls.push(async move { (node, member.is_silent_for(HUNG_AFTER).await) });
                }
                observer.member_status(node, status)?;
                if let Some(children) = children {
                    observer.child_exits(node, children)?;
                }
            }
            Some((node, is_silent)) = second_polls.next() => if is_silent {
                observer.service.hung(node);
            } else {
                doubted.remove(node);
            },
            () = sleep_until(zero + phases.next_moment()) => match phases.begin_next() {
                Some(phase) => {
                    in_baseline = phase == Phase::Baseline;
                    observer.phase(phase)?;
                }
                None => return Err(TrialError::Load(format!("the load worker did not end within {DONE_TIMEOUT:?}"))),
            },
        }
    }
    if trial.cell.phases.paired.is_some() {
        observer
            .recorder
            .files()
            .phases(PhaseSpan::in_turn(phases.lengths))?;
    }
    // The last events of the fault runners may still be queued.
    while let Ok(event) = reported.try_recv() {
        observer.fault_event(event)?;
    }
    observer.event_now(event(EventKind::LoadEnded))?;
    if had_one_leader && let Some(warning) = second_leader(observer.roles, deployment).await {
        observer.event_now(warning)?;
    }
    if let Some(warning) = metrics.warning() {
        observer.event_now(warning)?;
    }
    for member in &deployment.members {
        observer.child_exits(member.node().name(), member.children().await?)?;
    }
    if let Ok(heard) = timeout(
        LAST_SAMPLE_TIMEOUT,
        sample_last(trial, events, &mut observer, deployment),
    )
    .await
    {
        heard?;
    }
    await_restarts(&mut observer, deployment).await?;
    Ok(observer.invalid_reasons())
}

/// Waits for the allowed restarts that are under way when the load ends, because they look like crashes until they finish.
async fn await_restarts(
    observer: &mut TrialObserver<'_>,
    deployment: &Deployment,
) -> Result<(), TrialError> {
    let deadline = Instant::now() + RESTART_GRACE;
    for member in &deployment.members {
        let node = member.node().name();
        while observer.exits.awaits_restart(node)
            && member.process.exit().is_none()
            && Instant::now() < deadline
        {
            sleep(RESTART_POLL_INTERVAL).await;
            observer.child_exits(node, member.children().await?)?;
        }
    }
    Ok(())
}

/// Runs each fault by its own schedule, but those of a paired phase together, window by window.
fn run_faults<'a>(
    trial: &Trial<'a>,
    runners: Vec<FaultRunner<'a>>,
    zero: Instant,
    meter: &'a RefCell<WindowMeter>,
    cues: mpsc::UnboundedSender<Cue>,
) -> FuturesUnordered<LocalBoxFuture<'a, Result<(), TrialError>>> {
    let paired = trial.cell.phases.paired.as_ref();
    let is_switched =
        |runner: &FaultRunner<'_>| paired.is_some() && runner.spec.during == Phase::Fault;
    let (switched, others): (Vec<_>, Vec<_>) = runners.into_iter().partition(is_switched);
    let conductor = paired.map(|paired| Conductor {
        cell: trial.cell,
        paired,
        zero,
        seed: trial.seed,
        faults: switched.into_iter().map(SwitchedFault::new).collect(),
        meter,
        cues,
    });
    let others = others.into_iter().map(|runner| {
        let failed = runner.failed();
        runner.run().map_err(failed).boxed_local()
    });
    others
        .chain(conductor.map(|conductor| conductor.run().boxed_local()))
        .collect()
}

/// A warning about a member that was replaced as the leader, and still says that it leads.
async fn second_leader(roles: &Roles, deployment: &Deployment) -> Option<TrialEvent> {
    let (leader, claimants) = (roles.leader()?, roles.claimants());
    let deposed = deployment.members.iter().find(|member| {
        let node = member.node().name();
        node != leader && claimants.contains(&node)
    })?;
    // The member's last known role may date from before it fell silent.
    let status = deposed.status().await.ok()?.ok()?;
    let node = deposed.node().name();
    let detail = format!(
        "{node} still said that it leads when the load ended, although {leader} had taken over"
    );
    (status.role == Some(Role::Leader)).then(|| {
        event(EventKind::Warning)
            .on(node.clone())
            .with_detail(detail)
    })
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

/// Takes a last sample of all nodes, so that the last second of the load is covered.
async fn sample_last(
    trial: &Trial<'_>,
    events: &mut broadcast::Receiver<ClusterEvent>,
    observer: &mut TrialObserver<'_>,
    deployment: &Deployment,
) -> Result<(), TrialError> {
    let ended = clock::now();
    let nodes = || trial.cluster.nodes();
    let mut missing: BTreeSet<NodeName> = nodes().map(|node| node.name().clone()).collect();
    join_all(nodes().map(|node| node.sample(Span::from(SAMPLE_INTERVAL)))).await;
    while !missing.is_empty() {
        let Ok(event) = events.recv().await else {
            break;
        };
        if let NodeEvent::Sample(sample) = &event.event
            && sample.at >= ended
            && sample.usage.scope == SampleScope::Node
        {
            missing.remove(&event.node);
        }
        observer.cluster_event(event, deployment)?;
    }
    Ok(())
}

/// The phases of a trial, and how many have begun.
struct PhasePlan {
    lengths: Vec<(Phase, Span)>,
    begun: usize,
}

impl PhasePlan {
    fn new(lengths: Vec<(Phase, Span)>) -> PhasePlan {
        PhasePlan { lengths, begun: 0 }
    }

    /// Returns the start of the next phase, relative to the start of the load. After the last phase, it returns the
    /// workers' deadline.
    fn next_moment(&self) -> Duration {
        let over: Duration = self.lengths[..self.begun]
            .iter()
            .map(|(_, length)| length.duration())
            .sum();
        over + self
            .lengths
            .get(self.begun)
            .map_or(DONE_TIMEOUT, |_| Duration::ZERO)
    }

    fn begin_next(&mut self) -> Option<Phase> {
        let (phase, _) = self.lengths.get(self.begun)?;
        self.begun += 1;
        Some(*phase)
    }

    fn end_fault_phase(&mut self, at: TrialTime) {
        let mut left = Duration::from_nanos(at.nanos().max(0) as u64);
        for (phase, length) in &mut self.lengths {
            if *phase == Phase::Fault {
                *length = left.into();
            }
            left = left.saturating_sub(length.duration());
        }
    }
}
