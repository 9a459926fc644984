use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use records::ErrorKind;
use vocab::time::Monotonic;

use super::connection::{ClientIds, ReplicaConnection};
use super::enrolment::{Enrolment, Protocol};
use crate::drivers::redis::session::SessionState;
use crate::event_loop::client_group::{ClientGroup, Context};
use crate::event_loop::connection::ClientConnection;
use crate::event_loop::pilots::Pilots;
use crate::load::{Found, InFlight, LoadRequest, OperationOutcome, Requests, ServiceRecord};
use crate::report::SILENCE;

/// The time after which a request that neither pilot has answered is resent to both, as in the authors' clients.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Clients that share a connection to each replica.
#[derive(Debug)]
pub(super) struct ReplicaClients {
    protocol: Protocol,
    ids: ClientIds,
    state: SessionState,
    /// The connections, indexed by replica id.
    connections: Vec<ReplicaConnection>,
    /// The replicas that get the requests: both pilots, or one.
    route: Vec<usize>,
    /// The sequence number of the first request that used the current route.
    routed_since: u64,
    /// Whether the clients have registered with all replicas. It stays set, so a replica that fails later does not block the
    /// others.
    enrolled: bool,
    service: ServiceRecord,
}

impl ReplicaClients {
    /// Creates clients that connect at `now`. In a leaderless protocol, they start at replica `home`.
    pub(super) fn new(
        enrolment: &Enrolment,
        clients: Vec<u32>,
        ids: Vec<u32>,
        home: usize,
        now: Monotonic,
    ) -> ReplicaClients {
        let protocol = enrolment.protocol;
        let replicas = enrolment.replicas.iter().take(Self::MAX_CONNECTIONS);
        let connect = |replica: &SocketAddr| ReplicaConnection::new(*replica, now);
        ReplicaClients {
            protocol,
            ids: ClientIds(ids),
            state: SessionState::new(0, clients),
            connections: replicas.map(connect).collect(),
            route: match protocol {
                Protocol::Copilot | Protocol::LatentCopilot => vec![0, 1],
                Protocol::Epaxos | Protocol::Mencius => vec![home],
                Protocol::MultiPaxos => vec![0],
            },
            routed_since: 0,
            enrolled: false,
            service: ServiceRecord::default(),
        }
    }

    /// Routes future requests to the next reachable replica.
    fn turn_to_next_replica(&mut self) {
        let (from, all) = (self.route[0], self.connections.len());
        let mut others = (1..all).map(|step| (from + step) % all);
        let Some(next) = others.find(|other| self.connections[*other].is_open()) else {
            return;
        };
        self.routed_since = self.connections[from].cursor;
        self.connections[next].cursor = self.routed_since;
        self.route = vec![next];
    }

    /// Fails the requests that have timed out.
    fn give_up(&mut self, now: Monotonic, timeout: Duration, context: &mut Context<'_>) {
        let mut home_is_late = false;
        for seq in self.state.overdue(now, timeout) {
            home_is_late |= seq >= self.routed_since;
            if let Some(flight) = self.state.finish(seq) {
                let outcome = OperationOutcome::Failed(ErrorKind::Timeout);
                context.generator.recorder.record(&flight, now, outcome);
            }
        }
        if home_is_late && self.protocol.is_leaderless() {
            self.turn_to_next_replica();
        }
    }

    /// Resends the requests that neither pilot has answered.
    fn repeat(&mut self, now: Monotonic, context: &mut Context<'_>) {
        let retries = self.state.take_retries(now, RETRY_INTERVAL);
        if let Some(discovery) = &mut context.pilot_discovery
            && !retries.is_empty()
        {
            discovery.ask_soon(now);
        }
        for pilot in &self.route {
            let pilot = &mut self.connections[*pilot];
            retries.iter().for_each(|seq| pilot.retry(*seq));
        }
    }

    /// Returns whether the next request would be mistaken for one that was already executed.
    fn is_used_up(&self) -> bool {
        self.protocol.has_pilots() && self.ids.are_used_up(self.state.next())
    }

    /// Reports unresponsive replicas.
    fn report_silence(&mut self, now: Monotonic, context: &mut Context<'_>) {
        let recorder = &mut context.generator.recorder;
        for replica in &mut self.connections {
            if replica.is_silent(now) {
                let server = replica.connection.server;
                let problem = format!("has answered nothing for {SILENCE:?}");
                self.service.failed(server, &problem);
                recorder.unresponsive(now, || format!("{server} {problem}"));
            }
        }
        if self.is_used_up() {
            recorder.unresponsive(now, || {
                "the replicas would mistake further commands for old ones: use more `connections`, or a shorter load"
                    .to_owned()
            });
        }
    }
}

impl ClientGroup for ReplicaClients {
    const MAX_CONNECTIONS: usize = 7;

    fn has_handshake(&self) -> bool {
        false
    }

    fn connections(&self) -> usize {
        self.connections.len()
    }

    fn connection(&mut self, index: usize) -> &mut ClientConnection {
        &mut self.connections[index].connection
    }

    /// Requests time out individually instead of closing the connection, because a new connection would get no replies.
    fn oldest_send_time(&self, _: usize) -> Option<Monotonic> {
        None
    }

    fn maintain(&mut self, now: Monotonic, timeout: Duration, context: &mut Context<'_>) {
        self.enrolled |= self
            .connections
            .iter()
            .all(|replica| replica.is_registered(now));
        self.give_up(now, timeout, context);
        if self.protocol.has_pilots() {
            self.repeat(now, context);
        }
        self.report_silence(now, context);
    }

    fn room(&self) -> usize {
        let mut route = self.route.iter();
        let is_open = route.any(|replica| self.connections[*replica].connection.is_ready());
        if self.enrolled && is_open && !self.is_used_up() {
            self.state.idle()
        } else {
            0
        }
    }

    fn send(&mut self, request: LoadRequest, due: Monotonic, now: Monotonic, _: &mut Requests) {
        self.state.send(request, due, now);
    }

    fn write(&mut self, connection: usize, now: Monotonic, _: &mut Requests) -> io::Result<()> {
        let replica = &mut self.connections[connection];
        replica.register(&self.ids, now);
        if self.route.contains(&connection) && replica.connection.is_ready() {
            replica.encode(&mut self.state, &self.ids, now);
        }
        replica.write()
    }

    fn receive(
        &mut self,
        connection: usize,
        bytes: &[u8],
        now: Monotonic,
        context: &mut Context<'_>,
    ) -> io::Result<()> {
        let recorder = &mut context.generator.recorder;
        let (mut succeeded, mut refused) = (false, false);
        let replica = &mut self.connections[connection];
        let result = replica.receive(bytes, now, &mut self.state, |state, seq, reply| {
            // A rejection does not identify its request, so it is attributed to the oldest one.
            let (seq, outcome) = if reply.ok {
                (seq, OperationOutcome::Ok(reply.found.map(Found::Write)))
            } else {
                (
                    state.below(),
                    OperationOutcome::Failed(ErrorKind::ClusterDown),
                )
            };
            refused |= !reply.ok;
            if let Some(flight) = state.finish(seq) {
                succeeded |= reply.ok;
                recorder.record(&flight, now, outcome);
            }
        });
        if succeeded {
            self.service.succeeded(now);
        }
        if refused {
            let problem = "is not the leader";
            replica.connection.pause(now);
            self.service.failed(replica.connection.server, &problem);
            recorder.refused(now, replica.connection.server, problem);
            if self.route == [connection] {
                self.turn_to_next_replica();
            }
        }
        result
    }

    /// Closes the connection permanently. Another replica may still execute its requests, but only pilots can be sent them again.
    fn reconnect(&mut self, connection: usize, _: SocketAddr, now: Monotonic) -> Vec<InFlight> {
        self.connections[connection].close();
        if self.protocol.has_pilots() || self.route != [connection] {
            return Vec::new();
        }
        self.turn_to_next_replica();
        let lost = self.state.overdue(now, Duration::ZERO).into_iter();
        lost.filter_map(|seq| self.state.finish(seq)).collect()
    }

    fn follow_pilots(&mut self, pilots: Pilots, _: Monotonic) -> Option<Pilots> {
        let address = |replica: usize| self.connections[replica].connection.server;
        let replicas = 0..self.connections.len();
        let find = |pilot| replicas.clone().find(|replica| address(*replica) == pilot);
        let next = vec![find(pilots[0])?, find(pilots[1])?];
        let left = [address(self.route[0]), address(self.route[1])];
        (next != self.route).then(|| {
            self.route = next;
            left
        })
    }

    fn in_flight(&self) -> impl Iterator<Item = &InFlight> {
        self.state.in_flight()
    }

    fn idle(&self) -> usize {
        self.state.idle()
    }

    fn idle_error(&self) -> ErrorKind {
        ErrorKind::Connection
    }

    fn service(&mut self) -> &mut ServiceRecord {
        &mut self.service
    }
}
