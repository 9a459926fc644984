//! The event loop that generates the load, both with and without sessions.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use records::ErrorKind;
use vocab::time::Monotonic;

use super::client_group::{ClientGroup, Context, Groups, close_phase, finish};
use super::members::MemberAddresses;
use super::pilots::{PilotDiscovery, Pilots};
use super::poller::Poller;
use super::think_times::ThinkTimes;
use crate::clock;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::leader_watch::LeaderWatch;
use crate::load::{Churn, Generator, OperationOutcome, Recorder, Reporter};
use crate::report::LoadReport;

/// The interval at which reconnects, timeouts and expired pauses are handled.
const TICK: Duration = Duration::from_millis(5);

/// How long the first connections may take.
const START_TIMEOUT: Duration = Duration::from_secs(5);

const READ_BUFFER: usize = 64 << 10;

/// Runs the load of `job` to completion. `new_group` creates a group from a list of client ids.
///
/// The loop is compiled for each kind of group, to avoid dynamic dispatch.
pub(crate) fn run<G: ClientGroup>(
    new_group: impl FnMut(Vec<u32>) -> G,
    leader_watch: Option<LeaderWatch>,
    pilot_discovery: Option<Box<dyn PilotDiscovery>>,
    job: &LoadJob,
    reporter: &Rc<Reporter>,
) -> Result<Recorder, LoadError> {
    let clients = job.workload.clients.get();
    let connections = job.connections();
    let clients_of = |first| {
        let clients = (first..clients).step_by(connections as usize);
        clients.collect::<Vec<_>>()
    };
    let mut driver = EventLoop {
        are_spread: !job.to_leader,
        timeout: job.workload.timeout.duration(),
        groups: (0..connections).map(clients_of).map(new_group).collect(),
        context: Context {
            generator: Generator::idle(job),
            members: MemberAddresses::new(&job.servers),
            pilot_discovery,
            leader_watch,
        },
        poller: Poller::new()?,
        buffer: vec![0; READ_BUFFER],
        think_times: ThinkTimes::new(connections as usize),
        churn: Churn::default(),
        last_failure: None,
    };
    let connected = driver.connect(job)?;
    if let Some(preloading) = Generator::preloading(job, reporter) {
        driver.context.generator = preloading;
        driver.make_load()?;
        driver.context.generator.check_preload()?;
    }
    reporter.send(LoadReport::Ready { connected });
    driver.context.generator = Generator::start(job, reporter);
    driver.churn = Churn::new(&job.workload, connections, clock::now());
    driver.make_load()?;
    Ok(finish(&mut driver.groups, driver.context.generator))
}

struct EventLoop<'j, G> {
    timeout: Duration,
    groups: Vec<G>,
    context: Context<'j>,
    poller: Poller,
    buffer: Vec<u8>,
    /// Whether each group keeps to its own member, instead of following a leader.
    are_spread: bool,
    think_times: ThinkTimes,
    churn: Churn,
    /// The last connection that broke or could not be made.
    last_failure: Option<(SocketAddr, io::Error)>,
}

impl<G: ClientGroup> EventLoop<'_, G> {
    /// Opens the initial connections, waiting until all groups can send or the timeout expires. Returns the number that can send.
    fn connect(&mut self, job: &LoadJob) -> Result<u32, LoadError> {
        let give_up = clock::now() + START_TIMEOUT;
        let mut tokens = Vec::new();
        loop {
            let now = clock::now();
            self.maintain(now);
            let connected = self.groups.iter().filter(|group| group.room() > 0).count();
            if connected == self.groups.len() || (now >= give_up && connected > 0) {
                return Ok(connected as u32);
            }
            if now >= give_up {
                let failure = self.last_failure.take();
                return Err(LoadError::Unreachable {
                    servers: job.servers.clone(),
                    failure: failure.map(|(server, error)| format!("{server}: {error}")),
                });
            }
            tokens.clear();
            self.poller.wait(TICK, &mut tokens)?;
            if self.groups.iter().any(G::has_handshake) || !job.settings.connector.is_plain() {
                tokens.iter().for_each(|token| self.on_io(*token));
            }
        }
    }

    fn make_load(&mut self) -> io::Result<()> {
        let mut tokens = Vec::new();
        let mut next_tick = clock::now();
        loop {
            let now = clock::now();
            let generator = &mut self.context.generator;
            generator.recorder.advance(now);
            if generator.recorder.is_over() {
                return Ok(());
            }
            if generator.recorder.phase_has_ended() {
                close_phase(&mut self.groups, generator);
            }
            if now >= next_tick {
                next_tick = now + TICK;
                self.maintain(now);
                self.context.generator.drop_overdue(now);
            }
            while let Some(index) = self.think_times.end_one(now) {
                self.send_next(index, now);
            }
            self.send_due(now);
            // A request that is already due needs no alarm. It waits for a free client, and the reply that frees one wakes the
            // loop.
            let next = self
                .context
                .generator
                .pace
                .next()
                .filter(|next| *next > now);
            if let Some(next) = next.or(self.think_times.next_end()) {
                self.poller.set_alarm(next)?;
            }
            let wake = next_tick.min(self.context.generator.recorder.interval_end());
            tokens.clear();
            self.poller.wait(wake.since(clock::now()), &mut tokens)?;
            for token in &tokens {
                self.on_io(*token);
            }
        }
    }

    /// Reconnects closed connections, handles timeouts, and sends the requests that are ready.
    fn maintain(&mut self, now: Monotonic) {
        self.timeout = self.context.generator.recorder.timeout();
        for index in 0..self.groups.len() {
            self.groups[index].maintain(now, self.timeout, &mut self.context);
            self.maintain_connections(index, now);
            self.send_next(index, now);
        }
        let is_disconnected = |group: &G| group.room() == 0 && group.in_flight().next().is_none();
        if self.groups.iter().all(is_disconnected) {
            self.context.generator.recorder.all_disconnected(now);
        }
        if let Some(discovery) = &mut self.context.pilot_discovery {
            let token = G::MAX_CONNECTIONS * self.groups.len();
            discovery.maintain(now, &self.poller, token, &self.context.members);
        }
    }

    fn maintain_connections(&mut self, index: usize, now: Monotonic) {
        for connection in 0..self.groups[index].connections() {
            let token = G::MAX_CONNECTIONS * index + connection;
            if let Err(error) = self.maintain_connection(index, connection, token, now) {
                self.lose(index, connection, now, error);
            }
        }
    }

    fn maintain_connection(
        &mut self,
        index: usize,
        connection: usize,
        token: usize,
        now: Monotonic,
    ) -> io::Result<()> {
        let group = &mut self.groups[index];
        let oldest = group.oldest_send_time(connection);
        if oldest.is_some_and(|sent| now.since(sent) > self.timeout) {
            return Err(io::Error::new(io::ErrorKind::TimedOut, "no answer in time"));
        }
        let connection = group.connection(connection);
        connection.maintain(now, self.timeout, &self.poller, token)
    }

    /// Reads from a ready socket, and sends its clients' next requests.
    fn on_io(&mut self, token: usize) {
        let (index, connection) = (token / G::MAX_CONNECTIONS, token % G::MAX_CONNECTIONS);
        if index == self.groups.len() {
            return self.discover_pilots();
        }
        match self.read(index, connection) {
            Ok(now) => self.send_next(index, now),
            Err(error) => self.lose(index, connection, clock::now(), error),
        }
    }

    /// Reads all available data from a connection, and returns the time of the last read.
    fn read(&mut self, index: usize, connection: usize) -> io::Result<Monotonic> {
        let group = &mut self.groups[index];
        let server = group.connection(connection).server;
        self.context.generator.recorder.answers_from(server);
        let socket = &mut group.connection(connection).socket;
        if !socket.is_connected() {
            socket.finish_connecting(clock::now())?;
        }
        loop {
            let socket = &mut group.connection(connection).socket;
            let bytes = socket.read(&mut self.buffer)?;
            let (count, now) = (bytes.len(), clock::now());
            self.context.generator.recorder.advance(now);
            group.receive(connection, bytes, now, &mut self.context)?;
            if count < READ_BUFFER {
                return Ok(now);
            }
        }
    }

    /// Gives a group's idle clients the requests that are not paced by a rate, and flushes the output.
    fn send_next(&mut self, index: usize, now: Monotonic) {
        let is_closing = self.churn.is_due(index, now);
        let (group, generator) = (&mut self.groups[index], &mut self.context.generator);
        while group.room() > 0
            && let Some((request, due)) = generator.follow_up(now)
        {
            group.send(request, due, now, &mut generator.requests);
        }
        if is_closing && group.in_flight().next().is_none() {
            if group.room() > 0 {
                return self.renew(index, now);
            }
            // A connection whose handshake outlasts its life would otherwise never carry a request.
            self.churn.renewed(index, now);
        }
        if generator.pace.is_closed() && !generator.recorder.is_over() && !is_closing {
            let mut room = group.room();
            if generator.pace.thinks() {
                self.think_times
                    .begin(index, group.idle(), now, || generator.pace.think_time());
                room = self.think_times.take(index, room);
            }
            for _ in 0..room {
                let Some((request, due)) = generator.next_due(now) else {
                    break;
                };
                group.send(request, due, now, &mut generator.requests);
            }
        }
        self.flush(index, now);
    }

    /// Replaces the connections of a group that has nothing in flight.
    fn renew(&mut self, index: usize, now: Monotonic) {
        self.churn.renewed(index, now);
        let group = &mut self.groups[index];
        for connection in 0..group.connections() {
            let server = group.connection(connection).server;
            group.reconnect(connection, server, now);
            group.connection(connection).skip_backoff(now);
        }
        self.maintain_connections(index, now);
    }

    /// In an open loop, distributes the due requests over the groups in turn. Each group's requests are written together, because
    /// a generator that is behind would never catch up by writing them one at a time.
    fn send_due(&mut self, now: Monotonic) {
        let mut unwritten = BTreeSet::new();
        let generator = &mut self.context.generator;
        while !generator.pace.is_closed() {
            let groups = Groups {
                all: &self.groups,
                churn: &self.churn,
                are_spread: self.are_spread,
                now,
            };
            let Some((index, request, due)) = generator.dispatch(&groups, now) else {
                break;
            };
            self.groups[index].send(request, due, now, &mut generator.requests);
            unwritten.insert(index);
        }
        for index in unwritten {
            self.flush(index, now);
        }
    }

    fn flush(&mut self, index: usize, now: Monotonic) {
        for connection in 0..self.groups[index].connections() {
            let requests = &mut self.context.generator.requests;
            if let Err(error) = self.groups[index].write(connection, now, requests) {
                self.lose(index, connection, now, error);
            }
        }
    }

    /// Closes a connection after an error and schedules a reconnect, usually to another server.
    fn lose(&mut self, index: usize, connection: usize, now: Monotonic, error: io::Error) {
        let group = &mut self.groups[index];
        let server = group.connection(connection).server;
        if let (io::ErrorKind::TimedOut, Some(watch)) = (error.kind(), &self.context.leader_watch) {
            watch.suspect(server);
        }
        let next = match (
            &mut self.context.pilot_discovery,
            self.context
                .leader_watch
                .as_ref()
                .and_then(LeaderWatch::leader),
        ) {
            // Keep the server for now, because discovery will soon find the current pilots.
            (Some(discovery), _) => {
                discovery.ask_soon(now);
                server
            }
            (None, Some(leader)) => leader,
            (None, None) => self.context.members.after_failure(server),
        };
        let recorder = &mut self.context.generator.recorder;
        recorder.advance(now);
        recorder.answers_from(server);
        for flight in group.reconnect(connection, next, now) {
            let kind = match error.kind() {
                io::ErrorKind::InvalidData => ErrorKind::Protocol,
                _ if now.since(flight.sent) > self.timeout => ErrorKind::Timeout,
                _ => ErrorKind::Connection,
            };
            recorder.record(&flight, now, OperationOutcome::Failed(kind));
        }
        recorder.connection_lost(now, || format!("{server}: {error}"));
        group.service().failed(server, &error);
        self.last_failure = Some((server, error));
    }

    /// Reads which members are the pilots, and moves the connections to them.
    fn discover_pilots(&mut self) {
        let now = clock::now();
        let members = &mut self.context.members;
        let discovery = self.context.pilot_discovery.as_mut();
        let found = discovery.and_then(|discovery| discovery.on_io(now, &mut self.buffer, members));
        let Some(pilots) = found else {
            return;
        };
        for index in 0..self.groups.len() {
            let Some(left) = self.groups[index].follow_pilots(pilots, now) else {
                continue;
            };
            if index == 0 {
                let names = |[first, second]: Pilots| format!("{first} and {second}");
                let recorder = &mut self.context.generator.recorder;
                recorder.redirected(now, &names(left), names(pilots));
            }
            self.send_next(index, now);
        }
    }
}
