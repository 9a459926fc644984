use std::error::Error;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::time::Duration;

use results::ErrorKind;
use vocab::time::Monotonic;

use crate::load::{Access, Found};

/// A protocol in which a server answers the requests of a connection in their order. Its value is the state of one
/// connection; a new connection starts with the default.
pub(crate) trait WireProtocol: Debug + Default {
    /// Bytes that are none of its messages.
    type Malformed: Error + Send + Sync + 'static;

    /// Whether a server must answer on a new connection before requests are sent.
    const HANDSHAKE: bool;

    /// Whether it has, where it must.
    fn is_open(&self) -> bool {
        true
    }

    /// A new connection whose clients give up after this time, for protocols that tell the server so.
    fn with_timeout(_timeout: Duration) -> Self {
        Self::default()
    }

    /// Encodes what is sent first on a new connection.
    fn greet(&mut self, _out: &mut Vec<u8>) {}

    /// Encodes what the server's own messages have asked for, such as a login.
    fn respond(&mut self, _out: &mut Vec<u8>) {}

    /// Encodes what keeps an idle connection open, when it is time to.
    fn keep_alive(&mut self, _now: Monotonic, _out: &mut Vec<u8>) {}

    /// Encodes a request; a read has no use for the value.
    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]);

    /// Encodes a request for `count` keys from `key` on, which is answered like a read.
    fn scan(&mut self, _out: &mut Vec<u8>, _key: &[u8], _count: u32) {
        unreachable!("loads with scans are refused for drivers without them")
    }

    /// Tells the server that the requests in flight were given up, if closing the connection does not. It must not block.
    fn cancel(&self, _server: SocketAddr) {}

    /// Reads the message at the front of `bytes`, which are not empty; `None` when it is not complete. `oldest` is the
    /// request whose answer is next, if there is one: only then may the message be an answer.
    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> Result<Option<ServerMessage<'b>>, Self::Malformed>;
}

/// What a server sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ServerMessage<'b> {
    /// In bytes, on the wire.
    pub(crate) length: usize,
    /// The answer to the oldest request, if this message is an answer.
    pub(crate) answer: Option<ServerAnswer<'b>>,
}

impl<'b> ServerMessage<'b> {
    pub(crate) fn answer(length: usize, answer: ServerAnswer<'b>) -> ServerMessage<'b> {
        let answer = Some(answer);
        ServerMessage { length, answer }
    }

    /// One that answers no request.
    pub(crate) fn other(length: usize) -> ServerMessage<'b> {
        let answer = None;
        ServerMessage { length, answer }
    }
}

/// What a server answered to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ServerAnswer<'b> {
    /// It is done; a read found the value of this write.
    Done(Option<Found>),
    /// It did not do it, for the reason in the text.
    Refused(ErrorKind, &'b [u8]),
    /// Ask another server: this one, `host:port`.
    Moved(&'b str),
}
