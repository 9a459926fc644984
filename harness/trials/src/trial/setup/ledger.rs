//! Keeps the [ledger](workloads::ledger) of a trial, and reads it back through the service and from each member.
//!
//! The reads come beside the load, because a member that cannot keep up may catch up as soon as the load ends.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::Duration;

use clusters::{Node, Process};
use futures_util::future::{join, join_all};
use history::Operation;
use results::LoadStart;
use results::record::CheckedWrite;
use targets::ReadGuarantee;
use tokio::time::{Instant, timeout, timeout_at};
use vocab::ids::NodeName;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::Span;
use workloads::ledger::{self, Ledger, Reading};
use workloads::{LoadJob, LoadReport};

use super::Setup;
use super::client::ProbeClient;
use super::pause::Pause;
use crate::trial::TrialError;
use crate::trial::announce::leader_file;
use crate::trial::attempt::Trial;
use crate::trial::deploy::{self, Member};
use crate::trial::workers::{self, LoadWorkers};

/// The service may take this long for its next answer, which is longer than an election.
const SERVICE_PATIENCE: Duration = Duration::from_secs(10);

/// A member, or the healthy service, may take this long. Many followers never answer a read.
const PATIENCE: Duration = Duration::from_secs(3);

/// The time in which a member must answer a read while the others are paused.
const PATIENCE_ALONE: Duration = Duration::from_millis(700);

/// The client that writes the ledger.
pub(in crate::trial) struct LedgerClients<'a> {
    reader: Reader<'a>,
    writer: LoadWorkers,
}

struct Reader<'a> {
    setup: Setup<'a>,
    node: &'a Node,
    /// The job of the load, whose way of connecting these clients share.
    load: LoadJob,
    ledger: Ledger,
    /// The start of the writer, from which all times count.
    zero: Monotonic,
    started: StartedWorkers,
}

/// The workers of a ledger. A trial that fails abandons its reads, and their workers would go on into the next trial.
#[derive(Clone, Default)]
pub(in crate::trial) struct StartedWorkers(Rc<RefCell<Vec<Process>>>);

impl StartedWorkers {
    async fn start(
        &self,
        node: &Node,
        job: &LoadJob,
    ) -> Result<(LoadWorkers, LoadStart), TrialError> {
        let (worker, start) = LoadWorkers::start_one(node, job).await?;
        self.0.borrow_mut().extend(worker.processes());
        Ok((worker, start))
    }

    /// Stops those that still run. Their output must have been dropped.
    pub(in crate::trial) async fn stop(self) {
        for process in self
            .0
            .take()
            .iter()
            .filter(|process| process.exit().is_none())
        {
            deploy::stop(process).await;
        }
    }
}

/// What the reads have found.
pub(in crate::trial) struct ReadBack<'a> {
    reader: Reader<'a>,
    writes: Vec<CheckedWrite>,
    lags: Vec<(&'a Member, Span)>,
}

impl<'a> LedgerClients<'a> {
    /// Whether a fault or an objective calls for a ledger, and the driver can write one.
    pub(in crate::trial) fn are_needed(setup: Setup<'_>) -> bool {
        let (cell, mut faults) = (setup.cell, setup.cell.faults.iter());
        let has_objective = cell.must_catch_up || cell.workload.sample_keys > 0;
        faults.any(|fault| has_objective || fault.kind.stops_member())
            && setup.has_writes()
            && ProbeClient::is_possible(setup)
            && cell.target.target().driver().capabilities().inserts
    }

    /// Starts the writer. Returns `None` if its first write cannot be read back, because all would then seem lost.
    pub(in crate::trial) async fn start(
        trial: &Trial<'_>,
        setup: Setup<'a>,
        leader: Option<&NodeName>,
    ) -> Option<LedgerClients<'a>> {
        let node = setup.cluster.clients().next()?;
        let load = LoadJob {
            leader_file: Some(leader_file(node)),
            ..workers::order(trial, setup.deployment, leader, 0, 1)
        };
        let job = ledger::writer(&load);
        let started = StartedWorkers::default();
        let (writer, start) = started.start(node, &job).await.ok()?;
        let reader = Reader {
            setup,
            node,
            load,
            ledger: Ledger::default(),
            zero: start.monotonic,
            started,
        };
        let mut clients = LedgerClients { reader, writer };
        if clients.proves_itself().await {
            return Some(clients);
        }
        clients.writer.stop().await;
        None
    }

    async fn proves_itself(&mut self) -> bool {
        let deadline = Instant::now() + PATIENCE;
        while self.reader.ledger.is_empty() {
            match timeout_at(deadline, next_operation(&mut self.writer)).await {
                Ok(Some(write)) => self.reader.ledger.add(write),
                _ => return false,
            }
        }
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            let reading = self.reader.read(&self.reader.load, None, PATIENCE).await;
            if self.reader.ledger.is_read(&reading) && !reading.has_missing() {
                return true;
            }
            tokio::time::sleep(PATIENCE / 10).await;
        }
        false
    }

    /// Notes the writes for as long as it is polled. If the writer breaks down, it only leaves fewer.
    pub(in crate::trial) async fn collect(&mut self) -> Infallible {
        while let Some(write) = next_operation(&mut self.writer).await {
            self.reader.ledger.add(write);
        }
        std::future::pending().await
    }

    pub(in crate::trial) fn workers(&self) -> StartedWorkers {
        self.reader.started.clone()
    }

    /// Stops the writer, and reads all of its keys.
    pub(in crate::trial) async fn read_back(self, leader: Option<NodeName>) -> ReadBack<'a> {
        let LedgerClients { reader, writer } = self;
        writer.stop().await;
        let setup = reader.setup;
        let at_leader = LoadJob {
            servers: setup.endpoints(leader.as_ref()),
            ..reader.load.clone()
        };
        let is_consistent =
            leader.is_some() && setup.cell.target.target().reads() != Some(ReadGuarantee::Local);
        let service = reader.read(&at_leader, None, SERVICE_PATIENCE);
        let (service, members) = if setup.cell.must_catch_up {
            join(service, reader.read_members()).await
        } else {
            match service.await {
                service if service.has_missing() && !is_consistent => {
                    (service, reader.read_members().await)
                }
                service => (service, Vec::new()),
            }
        };
        let witnesses = (!is_consistent).then_some(&members[..]);
        let lags = setup.deployment.members.iter().zip(&members);
        let lags =
            lags.filter_map(|(member, own)| Some((member, reader.ledger.lag(&service, own)?)));
        ReadBack {
            writes: reader.ledger.outcomes(&service, witnesses),
            lags: lags.collect(),
            reader,
        }
    }
}

impl Reader<'_> {
    async fn read_members(&self) -> Vec<Reading> {
        let members = self.setup.deployment.members.iter();
        join_all(
            members.map(async |member| self.read(&self.at(member), Some(member), PATIENCE).await),
        )
        .await
    }

    /// Returns a load that goes to a single member.
    fn at(&self, member: &Member) -> LoadJob {
        LoadJob {
            servers: vec![member.address],
            to_leader: false,
            leader_file: None,
            ..self.load.clone()
        }
    }

    /// Reads until every key is settled, or none has been for some time. With a `member`, only its own answers count.
    async fn read(&self, load: &LoadJob, member: Option<&Member>, patience: Duration) -> Reading {
        let (job, mut reading) = (self.ledger.reader(load), Reading::default());
        let mut deadline = Instant::now() + patience;
        // A worker ends at once if it cannot connect, as to a member that is still starting.
        while !self.ledger.is_read(&reading) && Instant::now() < deadline {
            let Ok((mut worker, start)) = self.started.start(self.node, &job).await else {
                tokio::time::sleep(PATIENCE / 10).await;
                continue;
            };
            let offset = start.monotonic.nanos() as i64 - self.zero.nanos() as i64;
            let shift = |at: TrialTime| TrialTime::from_nanos(at.nanos() + offset);
            while !self.ledger.is_read(&reading)
                && Instant::now() < deadline
                && let Ok(Some(read)) = timeout_at(deadline, next_operation(&mut worker)).await
            {
                let read = read.took(shift(read.invoked), shift(read.returned));
                if is_from(&read, member) && self.ledger.note(&mut reading, &read) {
                    deadline = Instant::now() + patience;
                }
            }
            worker.stop().await;
        }
        reading
    }

    /// Whether a member answers reads while all others are paused. Otherwise it may pass them on.
    async fn answers_alone(&self, member: &Member) -> Result<bool, TrialError> {
        let name = member.node().name();
        let members = self.setup.deployment.members.iter();
        let others = members.filter(|other| other.node().name() != name);
        let pause = Pause::of(self.setup, others).await?;
        let job = self.ledger.reader(&self.at(member));
        let is_answered = async {
            let (mut worker, _) = self.started.start(self.node, &job).await?;
            let read = timeout(PATIENCE_ALONE, next_operation(&mut worker)).await;
            worker.stop().await;
            Ok(matches!(read, Ok(Some(read)) if is_from(&read, Some(member))))
        };
        match pause.during(is_answered).await {
            Err(TrialError::Fault { .. } | TrialError::Load(_)) => Ok(false),
            answered => answered,
        }
    }
}

impl ReadBack<'_> {
    /// Returns the writes, with the times that `convert` gives them.
    pub(in crate::trial) fn writes(
        &self,
        convert: impl Fn(Monotonic) -> TrialTime,
    ) -> Vec<CheckedWrite> {
        let offset = convert(self.reader.zero).nanos();
        Vec::from_iter(self.writes.iter().map(|write| CheckedWrite {
            acknowledged: TrialTime::from_nanos(write.acknowledged.nanos() + offset),
            ..*write
        }))
    }

    /// Returns how far the members lag. One that seems to have every write is believed only if it passes a test, which is made if
    /// the group `needs_proof` of that.
    pub(in crate::trial) async fn lags(
        &self,
        needs_proof: bool,
    ) -> Result<BTreeMap<NodeName, Span>, TrialError> {
        let mut lags = BTreeMap::new();
        for (member, lag) in &self.lags {
            let is_behind = *lag > results::stats::Symptom::MAX_LAG;
            if is_behind || (needs_proof && self.reader.answers_alone(member).await?) {
                lags.insert(member.node().name().clone(), *lag);
            }
        }
        Ok(lags)
    }
}

fn is_from(read: &Operation, member: Option<&Member>) -> bool {
    member.is_none_or(|member| read.server == Some(member.address.ip()))
}

/// Returns the next operation that has ended, or `None` if the worker has.
async fn next_operation(worker: &mut LoadWorkers) -> Option<Operation> {
    loop {
        match worker.next().await.ok()? {
            LoadReport::Operation(operation) => return Some(operation),
            LoadReport::Done(_) | LoadReport::Failed { .. } => return None,
            _ => {}
        }
    }
}
