use std::cell::{Cell, RefCell};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use records::ErrorKind;
use tokio::sync::{Mutex, Notify};
use tokio::task::{JoinSet, LocalSet};
use vocab::time::Monotonic;

use super::alarm::PreciseSleep;
use super::client::{Call, Failure, TaskClient};
use super::idle::IdleClients;
use super::restarts::Restarts;
use crate::clock;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::leader_watch::LeaderWatch;
use crate::load::{
    Access, Backoff, Churn, Generator, InFlight, LoadRequest, OperationOutcome, Recorder, Reporter,
    ServiceRecord, WaitingClient,
};
use crate::report::{LoadReport, NoticeKind};

/// The interval at which overdue requests are dropped.
const TICK: Duration = Duration::from_millis(5);

/// The clock notices within this time that the controller has ended the load.
const MAX_SLEEP: Duration = Duration::from_millis(100);

/// Runs the load of `job` to completion. `clients` creates all clients, within the runtime. Client n belongs to connection n
/// modulo the number of connections.
pub(crate) fn run<C: TaskClient>(
    clients: impl Future<Output = Result<Vec<C>, LoadError>>,
    leader_watch: Option<LeaderWatch>,
    job: &LoadJob,
    reporter: &Rc<Reporter>,
) -> Result<Recorder, LoadError> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    LocalSet::new().block_on(&runtime, async {
        drive(clients.await?, leader_watch, job, reporter).await
    })
}

async fn drive<C: TaskClient>(
    clients: Vec<C>,
    leader_watch: Option<LeaderWatch>,
    job: &LoadJob,
    reporter: &Rc<Reporter>,
) -> Result<Recorder, LoadError> {
    let connections = clients.len().min(job.connections() as usize);
    let has_spares = job.workload.is_open() && !job.driver.capabilities().shares_connections;
    let regular = if has_spares {
        IdleClients::regular(clients.len())
    } else {
        clients.len()
    };
    let driver = Rc::new(TaskLoop {
        idle: RefCell::new(IdleClients::new(clients.len(), regular)),
        assigned: clients.iter().map(|_| Default::default()).collect(),
        in_flight: RefCell::new(vec![None; clients.len()]),
        clients: clients.into_iter().map(Mutex::new).collect(),
        connections: (0..connections).map(|_| RefCell::default()).collect(),
        leader_watch,
        generator: RefCell::new(Generator::idle(job)),
        churn: RefCell::default(),
        restarts: RefCell::new(Restarts::new(&job.workload)),
        taken: Notify::new(),
    });
    let connected = driver.connect(job, regular.min(connections)).await?;
    if let Some(preloading) = Generator::preloading(job, reporter) {
        driver.make_load(preloading).await?;
        driver.generator.borrow().check_preload()?;
    }
    reporter.send(LoadReport::Ready { connected });
    let generator = Generator::start(job, reporter);
    driver
        .churn
        .replace(Churn::new(&job.workload, job.connections(), clock::now()));
    driver.make_load(generator).await?;
    Ok(Rc::into_inner(driver)
        .expect("all clients have stopped")
        .finish())
}

/// A request, and the time from which its latency is measured.
type DueRequest = (LoadRequest, Monotonic);

/// The state that all client tasks share. They run on one thread.
struct TaskLoop<C> {
    /// Each client is locked by its task, and outlives the task that preloads.
    clients: Vec<Mutex<C>>,
    /// One record per connection. Clients are assigned to connections round-robin.
    connections: Vec<RefCell<ServiceRecord>>,
    /// Present if all connections should go to the leader.
    leader_watch: Option<LeaderWatch>,
    generator: RefCell<Generator>,
    churn: RefCell<Churn>,
    restarts: RefCell<Restarts>,
    /// The outstanding request of each client.
    in_flight: RefCell<Vec<Option<InFlight>>>,
    idle: RefCell<IdleClients>,
    /// In an open loop, the next request of each client with its due time, and what wakes the client for it.
    assigned: Vec<(Cell<Option<DueRequest>>, Notify)>,
    /// In an open loop, signals that a client has taken the due request.
    taken: Notify,
}

impl<C: TaskClient> TaskLoop<C> {
    fn leader(&self) -> Option<SocketAddr> {
        self.leader_watch.as_ref().and_then(LeaderWatch::leader)
    }

    /// Opens the first `count` connections, and returns how many succeeded.
    async fn connect(self: &Rc<Self>, job: &LoadJob, count: usize) -> Result<u32, LoadError> {
        let mut attempts = JoinSet::new();
        for index in 0..count {
            let driver = self.clone();
            attempts.spawn_local(async move {
                let mut client = driver.clients[index].lock().await;
                let server = client.choose(driver.leader());
                let error = client.connect().await.err()?;
                driver.connections[index]
                    .borrow_mut()
                    .failed(server, &error);
                Some(format!("{server}: {error}"))
            });
        }
        let mut failures: Vec<_> = attempts.join_all().await.into_iter().flatten().collect();
        match count - failures.len() {
            0 => Err(LoadError::Unreachable {
                servers: job.servers.clone(),
                failure: failures.pop(),
            }),
            connected => Ok(connected as u32),
        }
    }

    async fn make_load(self: &Rc<Self>, generator: Generator) -> Result<(), LoadError> {
        self.generator.replace(generator);
        let mut tasks = JoinSet::new();
        for client in 0..self.in_flight.borrow().len() {
            tasks.spawn_local(self.clone().run_client(client as u32));
        }
        tokio::select! {
            over = self.run_clock() => over?,
            // Without this, a client that has panicked would look like a request that the target never answers.
            Some(Err(ended)) = tasks.join_next() => std::panic::resume_unwind(ended.into_panic()),
        }
        tasks.shutdown().await;
        self.report_gap(self.restarts.borrow_mut().end_all(clock::now()));
        Ok(())
    }

    /// Advances the intervals, and in the open loop wakes a client for each request that is due, until the load is over.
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
                self.dispatch(&mut generator, now);
                (generator.recorder.interval_end(), generator.pace.next())
            };
            let latest = interval_end.min(now + MAX_SLEEP);
            let wake = match next_request {
                None => latest,
                Some(next) if next > now => latest.min(next),
                Some(_) => interval_end.min(now + TICK),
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
        let mut caller = self.clients[client as usize].lock().await;
        let mut backoff = Backoff::default();
        let mut stays_with = None;
        while !self.generator.borrow().recorder.is_over() {
            let (request, due) = self.next_request(client as usize, caller.member()).await;
            let leader = stays_with.or_else(|| self.leader());
            let server = caller.choose(self.detour(&request, index).or(leader));
            if self.churn.borrow().is_due(index, due) {
                self.churn.borrow_mut().renewed(index, due);
                caller.renew();
            }
            let call = self.call(&request);
            let mut flight = InFlight {
                client,
                request,
                due,
                sent: clock::now(),
            };
            self.in_flight.borrow_mut()[client as usize] = Some(flight);
            let attempts = async {
                match caller.call(call).await {
                    Err(failure) if failure.is_retried => {
                        self.generator.borrow_mut().retry(&mut flight, clock::now());
                        self.in_flight.borrow_mut()[client as usize] = Some(flight);
                        caller.call(self.call(&flight.request)).await
                    }
                    result => result,
                }
            };
            let timeout = self.generator.borrow().recorder.timeout();
            let result = match tokio::time::timeout(timeout, attempts).await {
                Ok(result) => result,
                Err(_) => Err(Failure::new(ErrorKind::Timeout, "no answer in time")),
            };
            self.in_flight.borrow_mut()[client as usize] = None;
            let now = clock::now();
            stays_with = leader
                .filter(|_| result.is_ok() && self.generator.borrow().is_sticky(index as u32));
            let outcome = match &result {
                Ok(value) => OperationOutcome::Ok(*value),
                Err(failure) => OperationOutcome::Failed(failure.kind),
            };
            {
                let recorder = &mut self.generator.borrow_mut().recorder;
                recorder.advance(now);
                recorder.answers_from(server);
                recorder.record(&flight, now, outcome);
            }
            match result {
                Ok(_) => {
                    connection.borrow_mut().succeeded(now);
                    backoff.succeed();
                }
                Err(failure) => {
                    connection.borrow_mut().failed(server, &failure);
                    if let (ErrorKind::Timeout, Some(watch)) = (failure.kind, &self.leader_watch) {
                        watch.suspect(server);
                    }
                    self.report(server, &failure, now);
                    self.restarts.borrow_mut().begin(now);
                    caller.recover(failure.kind).await;
                    self.report_gap(self.restarts.borrow_mut().end(clock::now()));
                    tokio::time::sleep(backoff.fail()).await;
                }
            }
        }
    }

    /// The member at which a sticky client retries a write. Trying each in turn reaches a new leader before the watch knows of it,
    /// while the old one may still answer reads.
    fn detour(&self, request: &LoadRequest, connection: usize) -> Option<SocketAddr> {
        let is_searching = request.failures > 0
            && request.op == Access::Write
            && self.generator.borrow().is_sticky(connection as u32);
        self.leader_watch
            .as_ref()
            .filter(|_| is_searching)?
            .after_leader(request.failures.into())
    }

    /// Waits until a request is due, and returns it with the time from which its latency is measured.
    async fn next_request(&self, client: usize, member: Option<SocketAddr>) -> DueRequest {
        if let Some(follow_up) = self.generator.borrow_mut().follow_up(clock::now()) {
            return follow_up;
        }
        let think = self.generator.borrow_mut().pace.think_time();
        if !think.is_zero() {
            tokio::time::sleep(think).await;
        }
        if self.generator.borrow().pace.is_closed() {
            let next = self.generator.borrow_mut().next_due(clock::now());
            return match next {
                Some(next) => next,
                // The other clients are writing the last keys of the preload.
                None => std::future::pending().await,
            };
        }
        let member = member.filter(|_| self.leader_watch.is_none());
        self.idle.borrow_mut().add(client, member);
        if self.dispatch(&mut self.generator.borrow_mut(), clock::now()) {
            self.taken.notify_one();
        }
        let (request, is_assigned) = &self.assigned[client];
        loop {
            if let Some(next) = request.take() {
                return next;
            }
            is_assigned.notified().await;
        }
    }

    /// In an open loop, gives the due requests to idle clients. Returns whether any client got one.
    fn dispatch(&self, generator: &mut Generator, now: Monotonic) -> bool {
        let (mut idle, mut has_assigned) = (self.idle.borrow_mut(), false);
        while let Some((client, request, due)) = generator.dispatch(&*idle, now) {
            idle.take(client);
            self.assigned[client].0.set(Some((request, due)));
            self.assigned[client].1.notify_one();
            has_assigned = true;
        }
        has_assigned
    }

    fn call(&self, request: &LoadRequest) -> Call {
        let requests = &mut self.generator.borrow_mut().requests;
        let scan = request.scan().zip(requests.end_of_scan(request));
        let (key, value) = requests.texts(request);
        Call {
            op: request.op,
            key: key.to_vec(),
            value: value.to_vec(),
            scan,
        }
    }

    fn report(&self, server: SocketAddr, Failure { kind, detail, .. }: &Failure, now: Monotonic) {
        let recorder = &mut self.generator.borrow_mut().recorder;
        match kind {
            ErrorKind::Connection | ErrorKind::Timeout => {
                recorder.connection_lost(now, || format!("{server}: {detail}"));
            }
            ErrorKind::Redirect => recorder.redirected(now, &server.to_string(), detail.clone()),
            _ => recorder.refused(now, server, detail),
        }
    }

    /// Reports a period without enough clients, from `start` until now.
    fn report_gap(&self, start: Option<Monotonic>) {
        let Some(start) = start else { return };
        let (mut generator, now) = (self.generator.borrow_mut(), clock::now());
        generator.skip_due(now);
        let detail = format!(
            "depbench spent {:.1} s restarting clients",
            now.since(start).as_secs_f64()
        );
        generator
            .recorder
            .notice(start, NoticeKind::ClientsMissing, detail);
        generator
            .recorder
            .notice(now, NoticeKind::ClientsBack, String::new());
    }

    /// The clients that wait for an answer.
    fn waiting(&self) -> Vec<WaitingClient> {
        let in_flight = self.in_flight.borrow();
        let waiting = in_flight.iter().flatten().map(WaitingClient::for_answer);
        waiting.collect()
    }

    /// Records the unfinished requests and unserved clients at the end of the load.
    fn finish(self) -> Recorder {
        let now = clock::now();
        let waiting = self.waiting();
        let mut generator = self.generator.into_inner();
        let in_flight = self.in_flight.into_inner();
        generator.drop_waiting(now, in_flight.len() - waiting.len());
        let mut recorder = generator.recorder;
        recorder.close_phase(&waiting);
        for (index, connection) in self.connections.iter().enumerate() {
            if let Some(reason) = connection.borrow().unserved_reason() {
                let clients = (index..in_flight.len()).step_by(self.connections.len());
                recorder.never_served(clients.count(), reason);
            }
        }
        for flight in in_flight.iter().flatten() {
            recorder.unfinished(flight, now);
        }
        recorder
    }
}
