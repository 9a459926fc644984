//! A whole trial: deploy the target, drive the load, clear the faults, stop the target, check the history.

use clusters::spec::ClusterSpec;
use clusters::{Cluster, Node, NodeError, Rebuilt};
use experiment::Cell;
use results::record::ServerCpus;
use results::{EventKind, HistoryVerdict, InvalidCause, TrialWriter, Validity};
use vocab::ids::NodeName;

use super::TrialError;
use super::breakdown::{Breakdown, Symptoms};
use super::clocks::Clocks;
use super::deploy::{Clients, Deployment, LogExcerpt, LogOffsets, was_denied_memory};
use super::drive::{TrialContext, drive};
use super::events::TrialUpdate;
use super::fault::{ActiveFaults, clear_all};
use super::health_checks::HealthChecks;
use super::linearizability::hides_deposed_leader;
use super::objection::Objection;
use super::recorder::{TrialRecorder, event};
use super::roles::Roles;
use super::setup::{LedgerClients, Setup};
use super::start_line::StartLine;
use super::waits;
use super::workers::{self, LOAD_WORKER};

/// The maximum number of attempts at a trial whose cluster keeps breaking before the fault.
pub const MAX_TRIAL_ATTEMPTS: usize = 3;

/// Whether the servers are stopped after the trial.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterTrial {
    /// The servers are stopped.
    Down,
    /// The servers keep running.
    Keep,
}

/// A trial, ready to be run.
pub struct Trial<'a> {
    /// The running cluster on which the members are started.
    pub cluster: &'a Cluster,
    /// The cell to measure.
    pub cell: &'a Cell,
    /// The seed for everything random in this trial.
    pub seed: u64,
    /// The nodes that lost their agents in the previous trial, each with the outcome of rebuilding it.
    pub rebuilt: Vec<(NodeName, Rebuilt)>,
    /// The barrier at which the load waits for the twin's load, if there is a twin.
    pub start_line: Option<StartLine>,
    /// Whether the servers are stopped afterwards.
    pub afterwards: AfterTrial,
}

impl Trial<'_> {
    /// Returns whether to stop as soon as the cluster has broken before the fault. A trial without faults may be watched
    /// by somebody who injects them by hand, and a history that is cut off lacks writes that its reads have seen.
    pub(super) fn may_end_early(&self) -> bool {
        !self.cell.faults.is_empty() && self.cell.workload.sample_keys == 0
    }
}

/// A finished attempt at a trial.
pub struct Attempt {
    /// The trial's files, for the caller to finish.
    pub files: TrialWriter,
    /// Whether the results are valid.
    pub validity: Validity,
    /// A one-line reason to retry, if the cluster broke before any fault.
    pub reason_to_repeat: Option<String>,
}

impl Attempt {
    /// Returns whether the attempt is valid and its history shows no violation.
    pub fn is_sound(&self) -> bool {
        self.validity == Validity::Valid && !is_violated(&self.files)
    }
}

fn is_violated(files: &TrialWriter) -> bool {
    matches!(
        files.record().history,
        Some(HistoryVerdict::Violated { .. })
    )
}

/// The evidence that explains a failed attempt.
#[derive(Default)]
struct Diagnosis {
    /// The ends of the logs of failed programs.
    excerpts: Vec<LogExcerpt>,
    breakdown: Option<Breakdown>,
}

/// Makes one attempt at a trial, and fills `files`.
///
/// # Errors
/// Fails if the results cannot be written. Everything else that goes wrong makes the trial invalid.
pub async fn run(
    trial: &Trial<'_>,
    files: TrialWriter,
    live: &mut dyn FnMut(TrialUpdate<'_>),
) -> Result<Attempt, TrialError> {
    let mut recorder = TrialRecorder::new(files);
    recorder.event_now(event(EventKind::TrialStarted))?;
    for (node, rebuilt) in &trial.rebuilt {
        let event = event(EventKind::NodeRebuilt).on(node.clone());
        recorder.event_now(event.with_detail(rebuilt.to_string()))?;
    }
    let active = ActiveFaults::default();
    let mut diagnosis = Diagnosis::default();
    let outcome = attempt(trial, &mut recorder, &active, &mut diagnosis, live).await;
    let invalid = |Objection { cause, reason }| Validity::Invalid {
        cause,
        reason: with_excerpts(reason, &diagnosis.excerpts),
    };
    let validity = match outcome {
        Ok(objections) if objections.is_empty() => Validity::Valid,
        Ok(objections) => invalid(Objection::join(&objections)),
        Err(TrialError::Results(error)) => return Err(error.into()),
        Err(error) => invalid(Objection::from(&error)),
    };
    clear_all(&active).await;
    let clients = trial.cell.cluster.clients();
    if clients > 1 && matches!(trial.cell.cluster, ClusterSpec::Ssh(_)) {
        // The clocks of different machines are known to within a round trip, and an operation may take less.
        recorder.cannot_judge(
            "the client machines have separate clocks, so their operations cannot be ordered in time; use one client machine, \
             or leave out `sample_keys`",
        );
    }
    live(TrialUpdate::Doing("checking the history"));
    recorder.judge().await?;
    if let Validity::Invalid { reason, .. } = &validity {
        recorder.event_now(event(EventKind::Warning).with_detail(reason))?;
    }
    recorder.event_now(event(EventKind::TrialEnded))?;
    let mut files = recorder.into_files()?;
    // Servers that are kept still run, and another attempt must not hide a wrong answer.
    let may_repeat = files.record().attempts() < MAX_TRIAL_ATTEMPTS
        && trial.afterwards == AfterTrial::Down
        && !is_violated(&files);
    let mut reason_to_repeat = None;
    match diagnosis.breakdown {
        Some(Breakdown::Crashed(crash)) => files.crashed(crash),
        Some(Breakdown::BeforeFault(reason)) if may_repeat => reason_to_repeat = Some(reason),
        Some(Breakdown::BeforeFault(_)) | None => {}
    }
    Ok(Attempt {
        files,
        validity,
        reason_to_repeat,
    })
}

fn with_excerpts(reason: String, excerpts: &[LogExcerpt]) -> String {
    let excerpts: Vec<String> = excerpts.iter().map(LogExcerpt::to_string).collect();
    match excerpts.as_slice() {
        [] => reason,
        said => format!("{reason}; {}", said.join("\n")),
    }
}

/// Deploys the target, drives the load, and stops the target. Returns the objections to the numbers, and fills `diagnosis`.
async fn attempt(
    trial: &Trial<'_>,
    recorder: &mut TrialRecorder,
    active: &ActiveFaults,
    diagnosis: &mut Diagnosis,
    live: &mut dyn FnMut(TrialUpdate<'_>),
) -> Result<Vec<Objection>, TrialError> {
    let clocks = Clocks::set(trial.cluster).await?;
    let logs = LogOffsets::begin(trial.cluster).await?;
    let servers: Vec<Node> = trial
        .cluster
        .servers()
        .take(trial.cell.servers())
        .cloned()
        .collect();
    let events = trial.cluster.events();
    live(TrialUpdate::Doing("starting servers"));
    let deployment = Deployment::start(trial.cluster, trial.cell, &servers).await?;
    let mut roles = Roles::default();
    let ready = deployment.until_ready(&mut roles, Clients::of(&trial.cell.workload));
    // This stays `None` if the members never get ready. That is an error in their set-up, which a retry would only
    // repeat.
    let mut symptoms = None;
    let driven = match ready.await {
        Ok(shown) => {
            if shown.is_none() {
                warn_of_unknown_group(trial, recorder)?;
            }
            let context = TrialContext {
                deployment: &deployment,
                roles,
                events,
                recorder: &mut *recorder,
                active,
                symptoms: symptoms.insert(Symptoms::new(&trial.cell.faults)),
                live: &mut *live,
                ledger: None,
                read_back: None,
            };
            let driven = under_load(trial, context).await;
            deployment.check_services().await.and(driven)
        }
        Err(error) => Err(error),
    };
    clear_all(active).await;
    let driven = super::connections::diagnose(trial.cluster, &deployment, driven).await;
    let clocks_kept = clocks.keep(trial.cluster, recorder.files().dir()).await;
    if driven.is_ok() && trial.cell.target.target().is_traced() {
        waits::fetch(&deployment, recorder).await?;
    }
    // This must happen before the other members are stopped.
    let end = match &mut symptoms {
        Some(symptoms) => {
            symptoms
                .settle_exits(&deployment, &logs, recorder, driven.is_err())
                .await?
        }
        None => None,
    };
    let failed = match symptoms {
        Some(_) => Vec::new(),
        None => deployment.failed(&driven),
    };
    if let Some(end) = &end
        && let Some(member) = deployment.member(&end.exit.node)
    {
        let (node, program) = (member.node(), member.process.name());
        diagnosis
            .excerpts
            .extend(LogExcerpt::of(&end.output, node, program, recorder.files()));
    }
    if trial.afterwards == AfterTrial::Down {
        live(TrialUpdate::Doing("stopping servers"));
        deployment.stop().await;
    }
    let is_to_blame = |node: &Node, program: &str| match program {
        LOAD_WORKER => matches!(
            driven,
            Err(TrialError::Load(_) | TrialError::WorkerDied { .. })
        ),
        _ => failed.contains(node.name()),
    };
    let excerpts = fetch_logs(trial, &deployment, &logs, recorder, is_to_blame).await?;
    diagnosis.excerpts.extend(excerpts);
    // Members end with their agent, which says nothing about them.
    if let Some(symptoms) = &symptoms
        && trial.cluster.nodes().all(|node| node.lost().is_none())
    {
        diagnosis.breakdown = symptoms.diagnose(end.as_ref());
    }
    if let Some(Breakdown::Crashed(crash)) = &diagnosis.breakdown
        && let Some(member) = deployment.member(&crash.node)
        && was_denied_memory(
            &trial.cell.faults,
            recorder,
            member.node(),
            &crash.last_words,
        )
        .await?
    {
        let reason = format!(
            "the memory limit was meant to slow the server on {}, but cgroup v1 made one of its system calls fail",
            crash.node
        );
        diagnosis.breakdown = None;
        return Ok(vec![Objection::new(InvalidCause::WrongEffect, reason)]);
    }
    match (driven, end.map(|end| end.exit)) {
        // A member's exit either explains these errors, or came after the last check during the load.
        (
            Err(
                error @ (TrialError::Load(_)
                | TrialError::WorkerDied { .. }
                | TrialError::Fault { .. }
                | TrialError::NotReadBack { .. }),
            ),
            Some(end),
        ) => Ok(vec![end.into(), Objection::from(&error)]),
        (Ok(objections), Some(end)) if objections.is_empty() => Ok(vec![end.into()]),
        (driven, _) => {
            let told = driven?;
            clocks_kept?;
            Ok(told)
        }
    }
}

fn warn_of_unknown_group(
    trial: &Trial<'_>,
    recorder: &mut TrialRecorder,
) -> Result<(), TrialError> {
    // If the target cannot report its group at all, the run notes that once instead.
    if trial.cell.target.target().reports_membership() {
        let unknown = "it is not known whether the members are one group, because they did not say so when asked; \
                       add a `group` question to the description to have it checked";
        recorder.event_now(event(EventKind::Warning).with_detail(unknown))?;
    }
    Ok(())
}

/// Copies the logs of all members and workers to the results, and returns excerpts from those that are to blame.
async fn fetch_logs(
    trial: &Trial<'_>,
    deployment: &Deployment,
    logs: &LogOffsets,
    recorder: &mut TrialRecorder,
    is_to_blame: impl Fn(&Node, &str) -> bool,
) -> Result<Vec<LogExcerpt>, TrialError> {
    let mut excerpts = Vec::new();
    let members = deployment
        .processes()
        .map(|process| (process.node(), process.name()));
    let workers = trial.cluster.clients().map(|client| (client, LOAD_WORKER));
    for (node, program) in members.chain(workers) {
        let growth = recorder.take_log_lengths(node.name());
        for cut in logs.fetch(node, program, &growth, recorder.files()).await {
            let warning = event(EventKind::Warning).on(node.name().clone());
            recorder.event_now(warning.with_detail(cut))?;
        }
        if is_to_blame(node, program) {
            excerpts.extend(logs.excerpt(node, program, recorder.files()).await);
        }
    }
    Ok(excerpts)
}

/// Records the settings of the load and the faults that the statistics need.
fn record_settings(cell: &Cell, files: &mut TrialWriter) {
    if cell.workload.command.is_none() {
        files.clients(cell.workload.clients.get(), cell.workload.timeout);
        files.fixed_rate(cell.workload.is_open());
    }
    for fault in &cell.faults {
        if fault.takes_turns() {
            files.takes_turns();
        }
        if let Some(link) = &fault.on.link {
            files.link(fault.name.clone(), link.to.clone());
        }
    }
}

/// The budgets depend on the cluster, which may differ from cell to cell.
fn server_cpus(cluster: &Cluster, deployment: &Deployment) -> Option<ServerCpus> {
    let mut nodes = cluster.environment();
    nodes.retain(|node| deployment.member(&node.node).is_some());
    let local = std::thread::available_parallelism().ok()?.get();
    ServerCpus::of(&nodes, &cluster.machines(), local as f64)
}

/// Fails if the set-up is refuted, and warns of what could not be proven.
async fn prove_setup(setup: Setup<'_>, context: &mut TrialContext<'_>) -> Result<(), TrialError> {
    setup.await_service(context.roles.leader()).await?;
    let read_back = match setup.prove_read_back(context.roles.leader()).await {
        // The description is right and the system is wrong, which the history will show as a result.
        Err(error @ TrialError::ValueChanged { .. }) if setup.cell.workload.sample_keys > 0 => {
            Some(error.to_string())
        }
        proof => proof?.warning(),
    };
    let majority = setup
        .prove_majority(&mut context.roles, context.live)
        .await?;
    for warning in read_back.into_iter().chain(majority.warning()) {
        (context.live)(TrialUpdate::Note(&format!("warning: {warning}")));
        context
            .recorder
            .event_now(event(EventKind::Warning).with_detail(warning))?;
    }
    Ok(())
}

/// Proves the set-up, runs the load, and tests whether the followers have caught up.
async fn under_load<'a>(
    trial: &'a Trial<'_>,
    mut context: TrialContext<'a>,
) -> Result<Vec<Objection>, TrialError> {
    (context.live)(TrialUpdate::Doing("connecting clients"));
    let setup = Setup {
        cluster: trial.cluster,
        cell: trial.cell,
        deployment: context.deployment,
    };
    prove_setup(setup, &mut context).await?;
    let quorums = setup.rehearse_quorums(&mut context.roles).await?;
    if LedgerClients::are_needed(setup) {
        context.ledger = LedgerClients::start(trial, setup, context.roles.leader()).await;
        if context.ledger.is_none() {
            let warning = "lost writes are not counted, because a new key could not be written and read back before the load";
            (context.live)(TrialUpdate::Note(&format!("warning: {warning}")));
            let warning = event(EventKind::Warning).with_detail(warning);
            context.recorder.event_now(warning)?;
        }
    }
    let workers = context.ledger.as_ref().map(LedgerClients::workers);
    let driven = run_with_health_checks(trial, &mut context).await;
    context.ledger = None;
    workers.unwrap_or_default().stop().await;
    let objections = driven?;
    if let Some(found) = context.read_back.take() {
        let writes = found.writes(|at| context.recorder.time(at));
        context.recorder.read_back(&writes)?;
        let needs_proof = !quorums.is_some_and(|quorums| quorums.need_majority);
        // With shards, a member is not meant to have every key.
        if objections.is_empty() && setup.tests_followers(&context.roles) {
            context
                .recorder
                .files()
                .lags(found.lags(needs_proof).await?);
        }
    }
    if let Some(quorums) = quorums.filter(|_| objections.is_empty()) {
        (context.live)(TrialUpdate::Doing(
            "testing whether the followers have caught up",
        ));
        let outcome = quorums.test(&context.roles).await?;
        context.recorder.files().quorum_test(outcome);
    }
    Ok(objections)
}

async fn run_with_health_checks(
    trial: &Trial<'_>,
    context: &mut TrialContext<'_>,
) -> Result<Vec<Objection>, TrialError> {
    let checks = HealthChecks::start(trial, context.deployment, &context.roles).await?;
    let Some(mut checks) = checks else {
        return run_load(trial, context).await;
    };
    let driven = tokio::select! {
        driven = run_load(trial, context) => driven,
        never = checks.collect() => match never {},
    };
    let death = checks.finish(context.recorder).await?;
    driven.and_then(|objections| death.map_or(Ok(objections), Err))
}

/// Starts the load and drives it to its end. Stops the workers if anything fails.
async fn run_load(
    trial: &Trial<'_>,
    context: &mut TrialContext<'_>,
) -> Result<Vec<Objection>, TrialError> {
    let cpus = server_cpus(trial.cluster, context.deployment);
    context.recorder.files().server_cpus(cpus);
    let (mut load, start) = workers::start(
        trial,
        context.deployment,
        context.roles.leader(),
        context.live,
    )
    .await?;
    record_settings(trial.cell, context.recorder.files());
    context.recorder.load_started(start)?;
    if trial.cell.workload.sample_keys > 0 {
        context.recorder.expect_history(
            context.deployment.addresses(),
            hides_deposed_leader(trial.cell),
        );
    }
    let driven = drive(trial, context, &mut load, start).await;
    if let Err(error) = &driven {
        // Recorded here, because a lost agent can be noticed in several places.
        if let TrialError::Node(NodeError::Lost { node, reason }) = error {
            let event = event(EventKind::AgentLost).on(node.clone());
            context.recorder.event_now(event.with_detail(reason))?;
        }
        load.stop().await;
    }
    driven
}
