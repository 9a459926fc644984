use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use results::ErrorKind;
use tokio::sync::Notify;
use tokio::task::{JoinSet, LocalSet};
use vocab::time::Monotonic;

use super::alarm::PreciseSleep;
use super::client::{EtcdClient, kind, reason};
use super::connection::{ConnectedMember, SharedConnection};
use super::connector::Connector;
use crate::clock;
use crate::job::LoadJob;
use crate::leader_watch::LeaderWatch;
use crate::load::{
    Access, Backoff, Churn, Generator, InFlight, LoadRequest, OperationOutcome, Reporter,
    WaitingClient, read_value,
};
use crate::report::LoadReport;
use crate::worker::LoadError;

/// How long the first connections may take.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// How often requests that waited for too long are given up.
const TICK: Duration = Duration::from_millis(5);

/// Makes the load of `job` until it is over.
pub(crate) fn run(job: &LoadJob, reporter: &Rc<Reporter>) -> Result<(), LoadError> {
    let leader_watch = LeaderWatch::start(job)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let driver = LocalSet::new().block_on(&runtime, drive(job, leader_watch, reporter))?;
    // Outside of the runtime, as it blocks.
    driver.finish(job);
    Ok(())
}

async fn drive(
    job: &LoadJob,
    leader_watch: Option<LeaderWatch>,
    reporter: &Rc<Reporter>,
) -> Result<EtcdDriver, LoadError> {
    let clients = job.workload.clients.get();
    let (connections, connected) = connect(job, leader_watch.as_ref()).await?;
    let driver = Rc::new(EtcdDriver {
        connections,
        leader_watch,
        timeout: job.workload.timeout.duration(),
        generator: RefCell::new(Generator::idle(job)),
        churn: RefCell::default(),
        in_flight: RefCell::new(vec![None; clients as usize]),
        due: Notify::new(),
        taken: Notify::new(),
    });
    if let Some(preloading) = Generator::preloading(job, reporter) {
        driver.make_load(preloading).await?;
        driver.generator.borrow().check_preload()?;
    }
    reporter.send(LoadReport::Ready { connected });
    let generator = Generator::start(job, reporter);
    driver.churn.replace(Churn::new(
        &job.workload,
        job.workload.connections.get(),
        clock::now(),
    ));
    driver.make_load(generator).await?;
    Ok(Rc::into_inner(driver).expect("all clients have stopped"))
}

/// Makes the first connections; also gives how many succeeded.
async fn connect(
    job: &LoadJob,
    leader_watch: Option<&LeaderWatch>,
) -> Result<(Vec<SharedConnection>, u32), LoadError> {
    let connector = Connector::with(&job.credentials, START_TIMEOUT)?;
    let mut attempts = JoinSet::new();
    for number in 0..job.workload.connections.get() {
        let first = leader_watch.map_or(number as usize, LeaderWatch::index);
        let servers = job.servers.clone();
        attempts.spawn_local(SharedConnection::start(servers, first, connector.clone()));
    }
    let (mut connections, mut connected, mut failure) = (Vec::new(), 0, None);
    for (connection, result) in attempts.join_all().await {
        match result {
            Ok(()) => connected += 1,
            Err(error) => {
                let server = connection.current().server;
                failure = Some(format!("{server}: {error}"));
            }
        }
        connections.push(connection);
    }
    if connected == 0 {
        return Err(LoadError::Unreachable {
            servers: job.servers.clone(),
            failure,
        });
    }
    Ok((connections, connected))
}

/// What all clients share; they are tasks of one thread.
struct EtcdDriver {
    /// Dealt out to the clients in turn.
    connections: Vec<SharedConnection>,
    /// If all connections are to go to the leader.
    leader_watch: Option<LeaderWatch>,
    timeout: Duration,
    generator: RefCell<Generator>,
    churn: RefCell<Churn>,
    /// By client.
    in_flight: RefCell<Vec<Option<InFlight>>>,
    /// Open loop: a request is due, for any idle client.
    due: Notify,
    /// Open loop: a client took it.
    taken: Notify,
}

impl EtcdDriver {
    async fn make_load(self: &Rc<Self>, generator: Generator) -> Result<(), LoadError> {
        self.generator.replace(generator);
        let mut tasks = JoinSet::new();
        for client in 0..self.in_flight.borrow().len() {
            tasks.spawn_local(self.clone().run_client(client as u32));
        }
        self.run_clock().await?;
        tasks.shutdown().await;
        Ok(())
    }

    /// Cuts the intervals, and in the open loop wakes a client for each request that is due, until the load is over.
    async fn run_clock(&self) -> Result<(), LoadError> {
        let alarm = PreciseSleep::new()?;
        loop {
            let now = clock::now();
            let (interval_end, next_request) = {
                let mut generator = self.generator.borrow_mut();
                generator.recorder.advance(now);
                if generator.recorder.is_over() {
                    return Ok(());
                }
                if generator.recorder.phase_has_ended() {
                    generator.recorder.close_phase(&self.waiting());
                }
                generator.drop_overdue(now);
                (generator.recorder.interval_end(), generator.pace.next())
            };
            let wake = match next_request {
                None => interval_end,
                Some(next) if next > now => interval_end.min(next),
                Some(_) => {
                    self.due.notify_one();
                    interval_end.min(now + TICK)
                }
            };
            tokio::select! {
                rung = alarm.sleep_until(wake) => rung?,
                () = self.taken.notified() => {}
            }
        }
    }

    /// Sends one request after the other.
    async fn run_client(self: Rc<Self>, client: u32) {
        let index = client as usize % self.connections.len();
        let connection = &self.connections[index];
        let mut backoff = Backoff::default();
        while !self.generator.borrow().recorder.is_over() {
            let (request, due) = self.next_request().await;
            if let Some(watch) = &self.leader_watch {
                connection.follow(watch.leader());
            }
            if self.churn.borrow().is_due(index, due) {
                self.churn.borrow_mut().renewed(index, due);
                connection.renew();
            }
            let member = connection.current();
            let call = self.call(member.client.clone(), &request);
            let flight = InFlight {
                client,
                request,
                due,
                sent: clock::now(),
            };
            self.in_flight.borrow_mut()[client as usize] = Some(flight);
            let result = match tokio::time::timeout(self.timeout, call).await {
                Ok(result) => result,
                Err(_) => Err((ErrorKind::Timeout, "no answer in time".to_owned())),
            };
            self.in_flight.borrow_mut()[client as usize] = None;
            let now = clock::now();
            let outcome = match &result {
                Ok(value) => OperationOutcome::Ok(*value),
                Err((kind, _)) => OperationOutcome::Failed(*kind),
            };
            {
                let recorder = &mut self.generator.borrow_mut().recorder;
                recorder.advance(now);
                recorder.record(&flight, now, outcome);
            }
            match result {
                Ok(_) => {
                    connection.service.borrow_mut().succeeded(now);
                    backoff.succeed();
                }
                Err((kind, detail)) => {
                    self.failed(connection, &member, kind, &detail, now);
                    tokio::time::sleep(backoff.fail()).await;
                }
            }
        }
    }

    /// Waits until a request is due; gives it and the moment its latency counts from.
    async fn next_request(&self) -> (LoadRequest, Monotonic) {
        if let Some(follow_up) = self.generator.borrow_mut().follow_up() {
            return follow_up;
        }
        let think = self.generator.borrow_mut().pace.think_time();
        if !think.is_zero() {
            tokio::time::sleep(think).await;
        }
        loop {
            let next = self.generator.borrow_mut().next_due(clock::now());
            if let Some(next) = next {
                self.taken.notify_one();
                return next;
            }
            self.due.notified().await;
        }
    }

    /// Sends `request`, once it is awaited; gives the write that a read found, or why it failed.
    fn call(
        &self,
        mut client: EtcdClient,
        request: &LoadRequest,
    ) -> impl Future<Output = Result<Option<u64>, (ErrorKind, String)>> + use<> {
        let op = request.op;
        // With a limit alone, etcd would go through all further keys to count them.
        let end = self.generator.borrow().requests.end_of_scan(request);
        let limit = request.scan().unwrap_or(0);
        let (key, value) = {
            let requests = &mut self.generator.borrow_mut().requests;
            let (key, value) = requests.texts(request);
            (key.to_vec(), value.to_vec())
        };
        async move {
            let result = match op {
                Access::Write => client.put(key, value).await.map(|()| None),
                Access::Read => {
                    client
                        .range(key, end.unwrap_or_default().into(), limit)
                        .await
                }
            };
            match result {
                Ok(found) => Ok(found.as_deref().map(read_value)),
                Err(status) => Err((kind(&status), reason(&status))),
            }
        }
    }

    /// Takes note of a failure; goes on to the next member if the connection is useless.
    fn failed(
        &self,
        connection: &SharedConnection,
        member: &ConnectedMember,
        kind: ErrorKind,
        detail: &str,
        now: Monotonic,
    ) {
        let server = member.server;
        let recorder = &mut self.generator.borrow_mut().recorder;
        connection.service.borrow_mut().failed(server, &detail);
        if matches!(kind, ErrorKind::Connection | ErrorKind::Timeout) {
            connection.leave(member);
            recorder.connection_lost(now, || format!("{server}: {detail}"));
        } else {
            recorder.refused(now, server, detail);
        }
    }

    /// The clients that wait for an answer.
    fn waiting(&self) -> Vec<WaitingClient> {
        let in_flight = self.in_flight.borrow();
        let waiting = in_flight.iter().flatten().map(WaitingClient::for_answer);
        waiting.collect()
    }

    /// Ends the load and its reports.
    fn finish(self, job: &LoadJob) {
        let now = clock::now();
        let waiting = self.waiting();
        let mut generator = self.generator.into_inner();
        let in_flight = self.in_flight.into_inner();
        generator.drop_waiting(now, in_flight.len() - waiting.len());
        let mut recorder = generator.recorder;
        recorder.close_phase(&waiting);
        for (index, connection) in self.connections.iter().enumerate() {
            if let Some(reason) = connection.service.borrow().unserved_reason() {
                let clients = (index..in_flight.len()).step_by(self.connections.len());
                recorder.never_served(clients.count(), reason);
            }
        }
        for flight in in_flight.iter().flatten() {
            recorder.unfinished(flight, now);
        }
        recorder.finish(job);
    }
}
