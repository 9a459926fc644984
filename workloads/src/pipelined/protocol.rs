use std::fmt::Debug;
use std::io;
use std::time::Duration;

use records::ErrorKind;
use vocab::time::Monotonic;

use crate::connector::{Connector, Destination};
use crate::load::{Access, Found};

/// A protocol in which the server replies in request order. A value holds the state of one connection.
///
/// The code that all protocols share takes it as a trait object, so that it is compiled only once.
pub(crate) trait WireProtocol: Debug + Send + 'static {
    /// Creates the state of a new connection. Some protocols pass the timeout of the load's requests to the server.
    fn new(connector: &Connector, timeout: Option<Duration>) -> Self
    where
        Self: Sized;

    /// Returns whether a server must answer on a new connection before requests are sent, even without TLS and a login.
    fn has_handshake(&self) -> bool;

    /// Returns whether the handshake, if there is one, is complete.
    fn is_open(&self) -> bool {
        true
    }

    /// Encodes what the client says before TLS, and returns whether TLS starts after it. Until then, it is called again
    /// after each message of the server, and at any other time.
    fn request_tls(&mut self, _out: &mut Vec<u8>) -> bool {
        true
    }

    /// Encodes the first message of a new connection, after TLS has started.
    fn greet(&mut self, _out: &mut Vec<u8>) {}

    /// Encodes any response that the server has requested, such as a login.
    fn respond(&mut self, _out: &mut Vec<u8>) {}

    /// Encodes a keep-alive message when one is due.
    fn keep_alive(&mut self, _now: Monotonic, _out: &mut Vec<u8>) {}

    /// Encodes a request. A read ignores `value`.
    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]);

    /// Encodes a request for `count` keys from `key` on, which is answered like a read.
    fn scan(&mut self, _out: &mut Vec<u8>, _key: &[u8], _count: u32) {
        unreachable!("loads with scans are refused for drivers without them")
    }

    /// Tells the server that the requests in flight were given up, if closing the connection does not. It must not block.
    fn cancel(&self, _server: Destination) {}

    /// Parses the message at the start of the non-empty `bytes`, or returns `None` if it is incomplete. `oldest` is the oldest
    /// unanswered request. If there is none, the message must not be an answer.
    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>>;
}

/// The constructor of some protocol, which [`boxed`] provides.
pub(super) type NewProtocol = fn(&Connector, Option<Duration>) -> Box<dyn WireProtocol>;

pub(super) fn boxed<P: WireProtocol>(
    connector: &Connector,
    timeout: Option<Duration>,
) -> Box<dyn WireProtocol> {
    Box::new(P::new(connector, timeout))
}

/// A message from the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ServerMessage<'b> {
    /// The length on the wire, in bytes.
    pub(crate) length: usize,
    /// The answer to the oldest request, if this message is an answer.
    pub(crate) answer: Option<ServerAnswer<'b>>,
}

impl<'b> ServerMessage<'b> {
    pub(crate) fn answer(length: usize, answer: ServerAnswer<'b>) -> ServerMessage<'b> {
        let answer = Some(answer);
        ServerMessage { length, answer }
    }

    /// Creates a message that does not answer a request.
    pub(crate) fn other(length: usize) -> ServerMessage<'b> {
        let answer = None;
        ServerMessage { length, answer }
    }
}

/// A server's answer to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ServerAnswer<'b> {
    /// The request succeeded. For a read, this holds the write whose value was found.
    Done(Option<Found>),
    /// The request was rejected. The text gives the reason.
    Refused(ErrorKind, &'b [u8]),
    /// The request is redirected to this `host:port`.
    Moved(&'b str),
}
