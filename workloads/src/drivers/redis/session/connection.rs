use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;

use records::ErrorKind;
use resp::{ErrorReply, Reply, encode, parse_reply, scan_reply};
use vocab::time::Monotonic;

use super::session_state::SessionState;
use crate::event_loop::buffers::Buffers;
use crate::event_loop::connection::ClientConnection;
use crate::load::{Access, Found, Requests, read_value};

/// Encoding pauses while this many bytes are unwritten, because a lagging connection may never need to send the later requests.
const MAX_UNWRITTEN: usize = 64 << 10;

/// One connection of a session.
#[derive(Debug)]
pub(super) struct SessionConnection {
    pub(super) connection: ClientConnection,
    /// Whether the server has bound this connection to the session.
    bound: bool,
    /// The unanswered requests and their send times. `None` stands for the request that binds the session.
    expected: VecDeque<(Option<u64>, Monotonic)>,
    /// The largest number of requests in flight.
    window: usize,
    /// The sequence number of the first request that has not been sent on this connection.
    cursor: u64,
    /// The requests to resend.
    retries: VecDeque<u64>,
    buffers: Buffers,
}

/// A server's reply to a request in a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionReply<'b> {
    /// The request succeeded. For a read, this holds the result.
    Done(Option<Found>),
    /// The request is redirected to this `host:port`.
    Moved(&'b str),
    /// The request is not known to have succeeded and must be resent. The text gives the reason.
    Retry(&'b [u8]),
    /// The session no longer exists, so the outcomes of its requests are unknown.
    SessionLost,
    /// The request was rejected permanently. The text gives the reason.
    Refused(ErrorKind, &'b [u8]),
}

impl SessionConnection {
    /// A connection that connects at `now`.
    pub(super) fn new(server: SocketAddr, clients: usize, now: Monotonic) -> SessionConnection {
        SessionConnection {
            connection: ClientConnection::new(server, now),
            bound: false,
            expected: VecDeque::new(),
            window: (2 * clients).max(16),
            cursor: 0,
            retries: VecDeque::new(),
            buffers: Buffers::default(),
        }
    }

    /// Returns whether requests can be sent now.
    pub(super) fn is_ready(&self) -> bool {
        self.bound && self.connection.is_ready()
    }

    /// Returns the send time of the oldest unanswered request.
    pub(super) fn oldest_send_time(&self) -> Option<Monotonic> {
        self.expected.front().map(|(_, sent)| *sent)
    }

    /// Closes the connection and schedules a reconnect to `server`.
    pub(super) fn reconnect(&mut self, server: SocketAddr, now: Monotonic) {
        self.connection.reconnect(server, now);
        self.bound = false;
        self.expected.clear();
        self.cursor = 0;
        self.retries.clear();
        self.buffers.clear();
    }

    /// Queues a request to be resent.
    pub(super) fn retry(&mut self, seq: u64) {
        if seq < self.cursor && !self.retries.contains(&seq) {
            self.retries.push_back(seq);
        }
    }

    /// Writes the pending requests that have not been sent on this connection, as far as possible without blocking.
    pub(super) fn write(
        &mut self,
        state: &mut SessionState,
        now: Monotonic,
        plain_reads: bool,
        requests: &mut Requests,
    ) -> io::Result<()> {
        while self.is_ready() {
            self.encode_pending(state, now, plain_reads, requests);
            let is_paused = self.buffers.out().len() >= MAX_UNWRITTEN;
            self.connection.socket.write(&mut self.buffers)?;
            // A socket that has taken everything reports no event, so the next large request would wait for a reply or a tick.
            if !is_paused || !self.buffers.unwritten().is_empty() {
                return Ok(());
            }
        }
        if self.connection.socket.is_connected() && !self.bound && self.expected.is_empty() {
            self.encode_binding(state);
            self.expected.push_back((None, now));
        }
        self.connection.socket.write(&mut self.buffers)
    }

    fn encode_binding(&mut self, state: &SessionState) {
        let out = self.buffers.out();
        encode::array(out, 2 + usize::from(state.generation.is_some()));
        encode::bulk(out, b"DF.SESSION");
        for number in [Some(state.session), state.generation]
            .into_iter()
            .flatten()
        {
            encode::bulk(out, number.to_string().as_bytes());
        }
    }

    fn encode_pending(
        &mut self,
        state: &mut SessionState,
        now: Monotonic,
        plain_reads: bool,
        requests: &mut Requests,
    ) {
        let out = self.buffers.out();
        self.cursor = self.cursor.max(state.below());
        while self.expected.len() < self.window && out.len() < MAX_UNWRITTEN {
            let seq = match self.retries.pop_front() {
                Some(seq) => seq,
                None if self.cursor < state.next() => {
                    self.cursor += 1;
                    self.cursor - 1
                }
                None => break,
            };
            let below = state.below();
            let Some(pending) = state.get(seq) else {
                continue;
            };
            pending.last_sent = now;
            let request = pending.flight.request;
            self.expected.push_back((Some(seq), now));
            let (mut first, mut second) = (itoa::Buffer::new(), itoa::Buffer::new());
            let number = first.format(seq).as_bytes();
            let below = second.format(below).as_bytes();
            let (key, value) = requests.texts(&request);
            match request.op {
                Access::Write => {
                    encode::command(out, [b"DF.DO", number, below, b"SET", key, value]);
                }
                Access::Read if plain_reads => encode::command(out, [b"GET", key]),
                Access::Read => encode::command(out, [b"DF.DO", number, below, b"GET", key]),
            }
        }
    }

    /// Parses `bytes` and passes each reply to `answered`, with the sequence number of its request.
    ///
    /// # Errors
    /// Fails on a malformed or unsolicited reply, after which the connection is unusable.
    pub(super) fn receive(
        &mut self,
        bytes: &[u8],
        state: &mut SessionState,
        mut answered: impl FnMut(&mut SessionState, Option<u64>, SessionReply<'_>),
    ) -> io::Result<()> {
        let invalid = |malformed| io::Error::new(io::ErrorKind::InvalidData, malformed);
        let SessionConnection {
            connection,
            bound,
            expected,
            buffers,
            ..
        } = self;
        let rest = buffers.receive(bytes, |bytes| {
            let Some((seq, _)) = expected.front().copied() else {
                return Ok(None);
            };
            let Some(scanned) = scan_reply(bytes).map_err(invalid)? else {
                return Ok(None);
            };
            let value = &bytes[..scanned.length];
            let reply = match (scanned.error.map(classify), seq) {
                (Some(SessionReply::Refused(_, text)), None) => {
                    let text = String::from_utf8_lossy(text);
                    return Err(io::Error::other(format!("no session: {text}")));
                }
                (Some(error), _) => error,
                (None, None) => match parse_reply(value) {
                    Ok(Some((Reply::Integer(generation), _))) => {
                        // With another generation the session was closed and reopened, and would execute retries again.
                        let generation = generation.unsigned_abs();
                        *bound = *state.generation.get_or_insert(generation) == generation;
                        if *bound {
                            SessionReply::Done(None)
                        } else {
                            SessionReply::SessionLost
                        }
                    }
                    _ => SessionReply::Done(None),
                },
                (None, Some(_)) => SessionReply::Done(written_by(value)),
            };
            if let SessionReply::Done(_) = reply {
                connection.succeeded();
            }
            answered(state, seq, reply);
            expected.pop_front();
            Ok(Some(scanned.length))
        })?;
        if expected.is_empty() && rest > 0 {
            let text = "an answer that matches no request";
            return Err(io::Error::new(io::ErrorKind::InvalidData, text));
        }
        Ok(())
    }
}

/// The number of the write that a read found.
fn written_by(reply: &[u8]) -> Option<Found> {
    match parse_reply(reply) {
        Ok(Some((Reply::Bulk(value), _))) => Some(read_value(value)),
        _ => None,
    }
}

/// Classifies an error reply.
fn classify(error: &[u8]) -> SessionReply<'_> {
    let text = match ErrorReply::read(error) {
        ErrorReply::Moved { address, .. } => return SessionReply::Moved(address),
        ErrorReply::ClusterDown => return SessionReply::Retry(error),
        ErrorReply::Other(text) => text,
    };
    match text.split(|byte| *byte == b' ').next().unwrap_or_default() {
        b"TRYAGAIN" | b"UNKNOWN" | b"MISCONF" | b"OOM" | b"BUSY" | b"LOADING" => {
            SessionReply::Retry(text)
        }
        b"NOSESSION" => SessionReply::SessionLost,
        _ => SessionReply::Refused(ErrorKind::Server, text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_generation_means_that_the_session_is_lost() {
        let (mut state, now) = (SessionState::new(9, vec![0]), Monotonic::from_nanos(0));
        for (reply, is_lost) in [(b":4\r\n", false), (b":4\r\n", false), (b":7\r\n", true)] {
            let mut connection = SessionConnection::new(([127, 0, 0, 1], 1).into(), 1, now);
            connection.expected.push_back((None, now));
            let mut losses = Vec::new();
            connection
                .receive(reply, &mut state, |_, _, answer| {
                    losses.push(answer == SessionReply::SessionLost);
                })
                .unwrap();
            assert_eq!(losses, [is_lost]);
            assert_eq!((connection.bound, state.generation), (!is_lost, Some(4)));
        }
    }

    #[test]
    fn classifies_error_replies() {
        let refused = |text| SessionReply::Refused(ErrorKind::Server, text);
        for (error, expected) in [
            ("MOVED 7 127.0.0.1:1", SessionReply::Moved("127.0.0.1:1")),
            ("CLUSTERDOWN x", SessionReply::Retry(b"CLUSTERDOWN x")),
            ("UNKNOWN x", SessionReply::Retry(b"UNKNOWN x")),
            ("NOSESSION x", SessionReply::SessionLost),
            ("STALE x", refused(b"STALE x")),
            ("ERR x", refused(b"ERR x")),
        ] {
            assert_eq!(classify(error.as_bytes()), expected, "{error}");
        }
    }
}
