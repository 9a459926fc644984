use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use records::ErrorKind;
use vocab::time::Monotonic;

use super::connection::ClientConnection;
use super::members::MemberAddresses;
use super::pilots::{PilotDiscovery, Pilots};
use crate::clock;
use crate::leader_watch::LeaderWatch;
use crate::load::{
    Churn, Generator, InFlight, LoadRequest, Recorder, Requests, Senders, ServiceRecord,
    WaitingClient,
};

/// The state that all client groups of a load share.
pub(crate) struct Context<'j> {
    pub(crate) generator: Generator,
    pub(crate) members: MemberAddresses<'j>,
    /// Present if all connections should go to the leader, although any member would serve them.
    pub(crate) leader_watch: Option<LeaderWatch>,
    /// Present if requests go to both pilots.
    pub(crate) pilot_discovery: Option<Box<dyn PilotDiscovery>>,
}

/// Clients that share a connection or a session. Each has at most one request in flight.
pub(crate) trait ClientGroup {
    /// How many connections a group may have.
    const MAX_CONNECTIONS: usize;

    /// Returns whether a server must answer on a new connection before requests are sent.
    fn has_handshake(&self) -> bool;

    /// Returns the number of connections in the group.
    fn connections(&self) -> usize;

    fn connection(&mut self, index: usize) -> &mut ClientConnection;

    /// The member that the group uses, unless it sends each request to those that lead.
    fn member(&self) -> Option<SocketAddr> {
        None
    }

    /// Returns the send time of the oldest unanswered request on a connection.
    fn oldest_send_time(&self, connection: usize) -> Option<Monotonic>;

    /// Performs the group's periodic maintenance.
    fn maintain(&mut self, now: Monotonic, timeout: Duration, context: &mut Context<'_>);

    /// How many requests may be sent now.
    fn room(&self) -> usize;

    /// Assigns a request to an idle client and queues it for writing.
    ///
    /// # Panics
    /// Panics if no client is idle.
    fn send(
        &mut self,
        request: LoadRequest,
        due: Monotonic,
        now: Monotonic,
        requests: &mut Requests,
    );

    /// Writes as much of a connection's output as possible without blocking.
    fn write(
        &mut self,
        connection: usize,
        now: Monotonic,
        requests: &mut Requests,
    ) -> io::Result<()>;

    /// Records the replies in `bytes`, and handles any error replies.
    ///
    /// # Errors
    /// Fails on a malformed reply, after which the connection is unusable.
    fn receive(
        &mut self,
        connection: usize,
        bytes: &[u8],
        now: Monotonic,
        context: &mut Context<'_>,
    ) -> io::Result<()>;

    /// Closes a connection and schedules a reconnect to `server`. Returns the requests that will not be answered.
    fn reconnect(&mut self, connection: usize, server: SocketAddr, now: Monotonic)
    -> Vec<InFlight>;

    /// Moves the connections to the current pilots. Returns the previous servers, or `None` if nothing changed.
    fn follow_pilots(&mut self, _pilots: Pilots, _now: Monotonic) -> Option<Pilots> {
        None
    }

    /// The requests that wait for an answer.
    fn in_flight(&self) -> impl Iterator<Item = &InFlight>;

    /// How many clients have nothing in flight.
    fn idle(&self) -> usize;

    /// The error of a client that could not send a request for too long.
    fn idle_error(&self) -> ErrorKind;

    fn service(&mut self) -> &mut ServiceRecord;
}

/// The groups of a load at one moment.
pub(super) struct Groups<'a, G> {
    pub(super) all: &'a [G],
    pub(super) churn: &'a Churn,
    pub(super) are_spread: bool,
    pub(super) now: Monotonic,
}

impl<G: ClientGroup> Senders for Groups<'_, G> {
    fn count(&self) -> usize {
        self.all.len()
    }

    fn member(&self, index: usize) -> Option<SocketAddr> {
        self.all[index].member().filter(|_| self.are_spread)
    }

    fn is_waiting(&self, index: usize) -> bool {
        self.all[index].in_flight().next().is_some()
    }

    fn free(&self, from: usize, member: Option<SocketAddr>) -> Option<usize> {
        (from..self.all.len()).chain(0..from).find(|index| {
            self.all[*index].room() > 0
                && !self.churn.is_due(*index, self.now)
                && (member.is_none() || self.member(*index) == member)
        })
    }
}

/// Tells the recorder which clients wait, now that a phase has ended.
pub(crate) fn close_phase(groups: &mut [impl ClientGroup], generator: &mut Generator) {
    let mut waiting = Vec::new();
    for group in groups {
        waiting.extend(group.in_flight().map(WaitingClient::for_answer));
        // In the closed loop, idle clients wait for their connection, unless they think.
        if generator.pace.is_closed() && (!generator.pace.thinks() || group.room() == 0) {
            let last_success = group.service().last_success();
            waiting.extend((0..group.idle()).map(|_| WaitingClient {
                op: generator.first_kind,
                since: last_success.unwrap_or(Monotonic::from_nanos(0)),
                kind: group.idle_error(),
            }));
        }
    }
    generator.recorder.close_phase(&waiting);
}

/// Records the unfinished requests and unserved clients at the end of the load.
pub(crate) fn finish(groups: &mut [impl ClientGroup], mut generator: Generator) -> Recorder {
    let now = clock::now();
    generator.drop_waiting(now, groups.iter().map(ClientGroup::room).sum());
    close_phase(groups, &mut generator);
    let mut recorder = generator.recorder;
    for group in groups {
        let clients = group.idle() + group.in_flight().count();
        if let Some(reason) = group.service().unserved_reason() {
            recorder.never_served(clients, reason);
        }
        for flight in group.in_flight() {
            recorder.unfinished(flight, now);
        }
    }
    recorder
}
