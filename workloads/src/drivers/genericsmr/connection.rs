use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use vocab::time::Monotonic;

use super::messages::{self, ProposeReply};
use crate::drivers::redis::session::SessionState;
use crate::event_loop::buffers::Buffers;
use crate::event_loop::connection::ClientConnection;
use crate::report::SILENCE;

/// Encoding pauses while this many bytes are unwritten, because a lagging replica may never need the later requests.
const MAX_UNWRITTEN: usize = 64 << 10;

/// The time that a replica is given to register client ids. It may crash if it does so while it executes commands.
pub(super) const REGISTRATION_DELAY: Duration = Duration::from_millis(500);

/// The number of bits in a command's number. Copilot's replicas keep a table of these numbers for each client.
const OP_BITS: u32 = 21;

/// The ids of the clients of one connection, which are used up one after the other.
#[derive(Debug)]
pub(super) struct ClientIds(pub(super) Vec<u32>);

impl ClientIds {
    /// Returns the client id and the operation number of request `seq`.
    fn command(&self, seq: u64) -> (u32, i32) {
        let turn = (seq >> OP_BITS) as usize % self.0.len().max(1);
        let client = self.0.get(turn).copied().unwrap_or_default();
        (client, (seq & ((1 << OP_BITS) - 1)) as i32)
    }

    /// Returns whether request `seq` would be mistaken for an earlier one.
    pub(super) fn are_used_up(&self, seq: u64) -> bool {
        seq >> OP_BITS >= self.0.len() as u64
    }
}

/// Returns the sequence number of operation `op`, given that all requests before `below` are answered.
pub(super) fn request_of(op: i32, below: u64) -> u64 {
    let ahead = u64::from(op as u32).wrapping_sub(below) & ((1 << OP_BITS) - 1);
    below + ahead
}

/// A connection to a replica. It never reconnects, because a broken connection means that the replica has exited, and replicas
/// cannot be restarted.
#[derive(Debug)]
pub(super) struct ReplicaConnection {
    pub(super) connection: ClientConnection,
    /// The time at which the client ids were registered on this connection.
    registered: Option<Monotonic>,
    /// The sequence number of the first request that has not been sent on this connection.
    pub(super) cursor: u64,
    /// The requests to resend.
    retries: VecDeque<u64>,
    outstanding: Option<Outstanding>,
    buffers: Buffers,
}

/// The requests that a replica has not answered yet.
#[derive(Debug, Clone, Copy)]
struct Outstanding {
    /// The last request that was sent to the replica.
    last: u64,
    /// The next time at which the replica is reported as unresponsive.
    report_at: Monotonic,
}

impl ReplicaConnection {
    /// A connection that connects at `now`.
    pub(super) fn new(server: SocketAddr, now: Monotonic) -> ReplicaConnection {
        ReplicaConnection {
            connection: ClientConnection::new(server, now),
            registered: None,
            cursor: 0,
            retries: VecDeque::new(),
            outstanding: None,
            buffers: Buffers::default(),
        }
    }

    /// Returns whether the replica has had time to register the ids.
    pub(super) fn is_registered(&self, now: Monotonic) -> bool {
        let registered = self.registered;
        registered.is_some_and(|since| now.since(since) >= REGISTRATION_DELAY)
    }

    pub(super) fn is_open(&self) -> bool {
        self.connection.socket.is_connected()
    }

    pub(super) fn close(&mut self) {
        self.connection.close();
        self.outstanding = None;
        self.buffers.clear();
    }

    /// Queues a request to be resent.
    pub(super) fn retry(&mut self, seq: u64) {
        if seq < self.cursor && !self.retries.contains(&seq) {
            self.retries.push_back(seq);
        }
    }

    /// Returns whether the replica has had outstanding requests for `SILENCE` without responding. It is true once per such
    /// period.
    pub(super) fn is_silent(&mut self, now: Monotonic) -> bool {
        let outstanding = self
            .outstanding
            .as_mut()
            .filter(|outstanding| outstanding.report_at <= now);
        outstanding.is_some_and(|outstanding| {
            outstanding.report_at = now + SILENCE;
            true
        })
    }

    /// Encodes the retries and the pending requests that have not been sent on this connection.
    pub(super) fn encode(&mut self, state: &mut SessionState, ids: &ClientIds, now: Monotonic) {
        let out = self.buffers.out();
        self.cursor = self.cursor.max(state.below());
        while out.len() < MAX_UNWRITTEN {
            let seq = match self.retries.pop_front() {
                Some(seq) => seq,
                None if self.cursor < state.next() => {
                    self.cursor += 1;
                    self.cursor - 1
                }
                None => break,
            };
            let Some(pending) = state.get(seq) else {
                continue;
            };
            pending.last_sent = now;
            let (client, op) = ids.command(seq);
            messages::propose(out, client, op, &pending.flight.request);
            let report_at = self
                .outstanding
                .map_or(now + SILENCE, |outstanding| outstanding.report_at);
            self.outstanding = Some(Outstanding {
                last: seq,
                report_at,
            });
        }
    }

    /// Registers the client ids once, so that the replica sends their replies on this connection.
    pub(super) fn register(&mut self, ids: &ClientIds, now: Monotonic) {
        if self.is_open() && self.registered.is_none() {
            self.registered = Some(now);
            for client in &ids.0 {
                messages::register(self.buffers.out(), *client);
            }
        }
    }

    /// Writes as much as possible without blocking.
    pub(super) fn write(&mut self) -> io::Result<()> {
        self.connection.socket.write(&mut self.buffers)
    }

    /// Parses `bytes` and passes each reply to `answered`, with the sequence number of its request.
    pub(super) fn receive(
        &mut self,
        bytes: &[u8],
        now: Monotonic,
        state: &mut SessionState,
        mut answered: impl FnMut(&mut SessionState, u64, ProposeReply),
    ) -> io::Result<()> {
        let ReplicaConnection {
            outstanding,
            buffers,
            ..
        } = self;
        let parse = |bytes: &[u8]| {
            let Some((reply, length)) = ProposeReply::parse(bytes)? else {
                return Ok(None);
            };
            let seq = request_of(reply.op, state.below());
            if let Some(owed) = outstanding {
                owed.report_at = now + SILENCE;
                outstanding.take_if(|owed| request_of(reply.op, owed.last) == owed.last);
            }
            answered(state, seq, reply);
            Ok(Some(length))
        };
        buffers.receive(bytes, parse).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_used_once_with_each_id() {
        let ids = ClientIds(vec![5, 9]);
        let turn = 1 << OP_BITS;
        assert_eq!(ids.command(1), (5, 1));
        assert_eq!(ids.command(turn), (9, 0));
        assert!(!ids.are_used_up(2 * turn - 1) && ids.are_used_up(2 * turn));
        for (seq, below) in [(1, 1), (turn, turn - 3), (turn + 7, turn + 7)] {
            assert_eq!(request_of(ids.command(seq).1, below), seq);
        }
        // An answer that comes too late belongs to no request that is pending.
        assert!(request_of(ids.command(turn - 1).1, turn) > turn + 1_000_000);
    }
}
