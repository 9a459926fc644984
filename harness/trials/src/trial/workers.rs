//! The load workers, one on each client node. They start together, and their reports are read line by line.

use std::num::NonZeroU32;
use std::time::Duration;

use clusters::agent::wire::{ProcessGroup, Spawn};
use clusters::secrets::mask;
use clusters::{Job, Node, Process};
use futures_util::FutureExt;
use futures_util::future::select_all;
use nix::sys::signal::Signal;
use results::LoadStart;
use targets::Endpoints;
use tokio::time::timeout;
use vocab::ids::NodeName;
use vocab::time::{Monotonic, Wall};
use workloads::report::{LoadNotice, LoadReport, LoadTotals, Unserved};
use workloads::{
    DriverKind, LoadJob, LoadProgramContext, Mode, PhaseSegment, WorkerIndex, Workload,
};

use super::announce::leader_file;
use super::attempt::Trial;
use super::deploy::{self, Deployment};
use super::error::TrialError;
use super::events::TrialUpdate;
use super::merge::ReportMerger;
use super::shell::DataPaths;

/// The subcommand that starts load workers, which also names their logs.
pub(super) const LOAD_WORKER: &str = "load-worker";

/// How long the workers may take to connect. Slow members accept connections late.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// The extra wait beyond a load program's own timeout, which lets its worker report the error.
const MARGIN: Duration = Duration::from_secs(10);

/// The workers of a trial.
#[derive(Default)]
pub(super) struct LoadWorkers {
    workers: Vec<LoadWorker>,
    merge: ReportMerger,
}

struct LoadWorker {
    job: Job,
    done: bool,
}

/// Starts the load workers and waits until they have connected and begun, all at the same time. A load program is told
/// which member leads.
pub(super) async fn start(
    trial: &Trial<'_>,
    deployment: &Deployment,
    leader: Option<&NodeName>,
    live: &mut dyn FnMut(TrialUpdate<'_>),
) -> Result<(LoadWorkers, LoadStart), TrialError> {
    let mut load = LoadWorkers::default();
    let command = trial.cell.workload.command.as_ref();
    let within = command.map_or(START_TIMEOUT, |command| {
        command.start_within.duration() + MARGIN
    });
    let start = async {
        bounded(within, load.spawn(trial, deployment, leader)).await?;
        for worker in &mut load.workers {
            // Preloading takes as long as it needs, but reports every second.
            while let Some((done, of)) = bounded(within, worker.expect(preloaded)).await? {
                let node = worker.job.process().node().name();
                live(TrialUpdate::Note(&format!(
                    "preloading from {node}: {done} of {of} keys"
                )));
            }
        }
        if let Some(line) = &trial.start_line {
            line.wait().await;
        }
        bounded(within, load.begin(trial.start_line.is_some())).await
    }
    .await;
    match start {
        Ok(start) => Ok((load, start)),
        Err(error) => {
            load.stop().await;
            Err(error)
        }
    }
}

impl LoadWorkers {
    async fn spawn(
        &mut self,
        trial: &Trial<'_>,
        deployment: &Deployment,
        leader: Option<&NodeName>,
    ) -> Result<(), TrialError> {
        // A search may try fewer clients than there are nodes.
        let clients: Vec<_> = trial
            .cluster
            .clients()
            .take(trial.cell.workload.clients.get() as usize)
            .collect();
        if clients.is_empty() {
            return Err(TrialError::Load("the cluster has no client node".into()));
        }
        for (index, client) in clients.iter().enumerate() {
            let mut order = order(
                trial,
                deployment,
                leader,
                index as u32,
                clients.len() as u32,
            );
            order.leader_file = Some(leader_file(client));
            if let Some(command) = &order.workload.command {
                // The program's working directory may still hold files from an earlier trial.
                client.wipe().await?;
                let place = LoadProgramContext {
                    members: deployment.addresses(),
                    leader: leader.cloned(),
                    data: client.data(),
                    length: (order
                        .segments
                        .iter()
                        .map(|segment| segment.length.duration())
                        .sum::<Duration>()
                        + command.start_within.duration())
                    .into(),
                };
                let mut command = command.filled(&order.workload, &place);
                let data_paths = DataPaths::new([place.data.as_path()])
                    .with_secrets(trial.cell.target.target(), &command);
                data_paths.protect_arguments(&mut command.prepare);
                data_paths.protect_arguments(&mut command.run);
                command.env.extend(data_paths.variables());
                let arguments = command.prepare.iter_mut().chain(&mut command.run);
                deployment
                    .secrets()
                    .fill_all(arguments.chain(command.env.values_mut()));
                order.workload.command = Some(command);
            }
            self.add(client, &order).await?;
        }
        Ok(())
    }

    async fn add(&mut self, client: &Node, order: &LoadJob) -> Result<(), TrialError> {
        let mut input =
            serde_json::to_vec(order).map_err(|error| TrialError::Load(error.to_string()))?;
        input.push(b'\n');
        let program = client.program().to_string_lossy().into_owned();
        let argv = vec![program, LOAD_WORKER.to_owned()];
        let spawn = Spawn::new(LOAD_WORKER, argv, ProcessGroup::Client);
        let job = client.run_job(spawn, input).await?;
        self.workers.push(LoadWorker { job, done: false });
        Ok(())
    }

    /// Starts a single worker with a job of the caller's own, and waits until it has begun.
    pub(super) async fn start_one(
        client: &Node,
        order: &LoadJob,
    ) -> Result<(LoadWorkers, LoadStart), TrialError> {
        let mut load = LoadWorkers::default();
        load.add(client, order).await?;
        match bounded(START_TIMEOUT, load.begin(false)).await {
            Ok(start) => Ok((load, start)),
            Err(error) => {
                load.stop().await;
                Err(error)
            }
        }
    }

    /// Lets workers that are ready start together.
    async fn begin(&mut self, has_twin: bool) -> Result<LoadStart, TrialError> {
        if self.workers.len() > 1 || has_twin {
            for worker in &self.workers {
                worker.job.process().signal(Signal::SIGUSR1).await?;
            }
        }
        let mut starts = Vec::new();
        for worker in &mut self.workers {
            let (at, wall) = worker.expect(when_started).await?;
            starts.push((worker.local_time(at), wall));
        }
        let (zero, wall) = starts[0];
        self.merge = ReportMerger::new(
            starts
                .iter()
                .map(|(at, _)| at.nanos() as i64 - zero.nanos() as i64)
                .collect(),
        );
        Ok(LoadStart {
            wall,
            monotonic: zero,
        })
    }

    /// The next combined report of all workers. Cancel-safe.
    pub(super) async fn next(&mut self) -> Result<LoadReport, TrialError> {
        loop {
            let open = self.workers.iter_mut().enumerate();
            let lines = open
                .filter(|(_, worker)| !worker.done)
                .map(|(index, worker)| {
                    async move { (index, worker.job.next_line().await) }.boxed_local()
                });
            let ((index, line), ..) = select_all(lines).await;
            let worker = &mut self.workers[index];
            let mut report = worker.report(line).await?;
            if let LoadReport::Notice(notice) = &mut report {
                notice.at = worker.local_time(notice.at);
            }
            worker.done = matches!(report, LoadReport::Done(_));
            if let Some(report) = self.merge.take(index, report) {
                return Ok(report);
            }
        }
    }

    pub(super) fn processes(&self) -> Vec<Process> {
        Vec::from_iter(
            self.workers
                .iter()
                .map(|worker| worker.job.process().clone()),
        )
    }

    /// Returns a future that tells the workers to finish their overtime.
    pub(super) fn end(&self) -> impl Future<Output = ()> + use<> {
        let processes = self.processes();
        async move {
            for process in processes {
                // A worker that is gone shows that in its output.
                let _gone = process.signal(workloads::END_SIGNAL).await;
            }
        }
    }

    /// Stops the workers. Their output is dropped first: unread, it would block the responses of its node.
    pub(super) async fn stop(self) {
        let processes = self.processes();
        drop(self);
        for process in &processes {
            deploy::stop(process).await;
        }
    }
}

impl LoadWorker {
    /// Converts a time of its node's clock to this machine's.
    fn local_time(&self, at: Monotonic) -> Monotonic {
        self.job.process().node().local_time(at)
    }

    /// Parses the next line of the worker, or says why its output has ended.
    async fn report(&mut self, line: Option<String>) -> Result<LoadReport, TrialError> {
        if let Some(line) = line {
            let report = parse(&line);
            // A worker that is killed while it prints leaves a part of a line.
            if report.is_ok() || self.job.next_line().now_or_never() != Some(None) {
                return report;
            }
        }
        let process = self.job.process();
        Err(TrialError::WorkerDied {
            cause: process.wait().await?.cause,
            node: process.node().name().clone(),
        })
    }

    /// Reads reports until `wanted` returns something.
    async fn expect<T>(
        &mut self,
        wanted: impl Fn(&LoadReport) -> Option<T>,
    ) -> Result<T, TrialError> {
        loop {
            let line = self.job.next_line().await;
            let report = self.report(line).await?;
            if let LoadReport::Failed { message } = report {
                return Err(TrialError::Load(message));
            }
            if let Some(found) = wanted(&report) {
                return Ok(found);
            }
        }
    }
}

/// Returns a worker's preloading progress, or `Some(None)` once it is ready.
fn preloaded(report: &LoadReport) -> Option<Option<(u64, u64)>> {
    match *report {
        LoadReport::Preloading { done, of } => Some(Some((done, of))),
        LoadReport::Ready { .. } => Some(None),
        _ => None,
    }
}

async fn bounded<T>(
    within: Duration,
    step: impl Future<Output = Result<T, TrialError>>,
) -> Result<T, TrialError> {
    let late = |_| TrialError::Load(format!("no connection within {within:?}"));
    timeout(within, step).await.map_err(late)?
}

fn when_started(report: &LoadReport) -> Option<(Monotonic, Wall)> {
    match report {
        LoadReport::Started { at, wall } => Some((*at, *wall)),
        _ => None,
    }
}

/// The job of worker `index` of `count`.
pub(super) fn order(
    trial: &Trial<'_>,
    deployment: &Deployment,
    leader: Option<&NodeName>,
    index: u32,
    count: u32,
) -> LoadJob {
    let target = trial.cell.target.target();
    let endpoints = target.endpoints().unwrap_or_default();
    let mut members: Vec<_> = deployment.members.iter().collect();
    // Clients that follow redirects start at the first member, and a follower would fail each one's first request.
    if endpoints == Endpoints::Leader || target.driver() == DriverKind::Resp {
        members.sort_by_key(|member| Some(member.node().name()) != leader);
    }
    let phases = trial.cell.phases.list().into_iter();
    LoadJob {
        driver: target.driver(),
        settings: deployment.driver_settings(),
        build: target.client_build(),
        servers: members
            .iter()
            .filter(|member| endpoints.include(member.node().name()))
            .map(|member| member.address)
            .collect(),
        to_leader: endpoints == Endpoints::Leader,
        leader_file: None,
        workload: share(&trial.cell.workload, index, count),
        // Workers number their writes from the seed, so that no two write the same value.
        seed: trial.seed.wrapping_add(index.into()),
        segments: phases
            .map(|(phase, length)| PhaseSegment { phase, length })
            .collect(),
        overtime: super::drive::overtime(trial.cell),
        windows: None,
        worker: WorkerIndex { index, count },
        rest: None,
        probe_key: None,
        checks_beside: None,
        is_ledger: false,
        hold: count > 1 || trial.start_line.is_some(),
    }
}

/// The part of a load that worker `index` of `count` makes.
fn share(whole: &Workload, index: u32, count: u32) -> Workload {
    let part = |number: NonZeroU32| {
        let part = number.get() / count + u32::from(index < number.get() % count);
        NonZeroU32::new(part).unwrap_or(NonZeroU32::MIN)
    };
    let mode = match &whole.mode {
        Mode::Open { rate, arrivals } => Mode::Open {
            rate: rate.divided_by(count),
            arrivals: *arrivals,
        },
        closed @ Mode::Closed {} => closed.clone(),
    };
    Workload {
        clients: part(whole.clients),
        connections: part(whole.connections),
        mode,
        ..whole.clone()
    }
}

/// Parses a line of a worker, and masks what it quotes of servers and programs.
fn parse(line: &str) -> Result<LoadReport, TrialError> {
    let mut report = LoadReport::parse(line.as_bytes()).map_err(|error| {
        TrialError::Load(format!("the load worker printed invalid output: {error}"))
    })?;
    if let LoadReport::Failed { message: text }
    | LoadReport::Notice(LoadNotice { detail: text, .. })
    | LoadReport::Done(LoadTotals {
        unserved: Some(Unserved { reason: text, .. }),
        ..
    }) = &mut report
    {
        *text = mask(text);
    }
    if let LoadReport::Done(totals) = &mut report {
        totals.server_error = totals.server_error.as_deref().map(mask);
    }
    Ok(report)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worker_shares_sum_to_the_whole_load() {
        let whole = Workload {
            clients: NonZeroU32::new(10).unwrap(),
            connections: NonZeroU32::new(4).unwrap(),
            ..Workload::default()
        };
        let parts: Vec<_> = (0..3).map(|index| share(&whole, index, 3)).collect();
        let clients: Vec<_> = parts.iter().map(|part| part.clients.get()).collect();
        let connections: Vec<_> = parts.iter().map(|part| part.connections.get()).collect();
        assert_eq!((clients, connections), (vec![4, 3, 3], vec![2, 1, 1]));
        assert_eq!(share(&whole, 0, 1), whole);
    }
}
