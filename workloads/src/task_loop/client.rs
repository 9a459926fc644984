use std::fmt;
use std::net::SocketAddr;

use records::ErrorKind;

use crate::load::{Access, Found};

/// One client, which has at most one call in flight.
pub(crate) trait TaskClient: 'static {
    /// Chooses the member for the next call. `leader` is given if all calls are to go there.
    fn choose(&mut self, leader: Option<SocketAddr>) -> SocketAddr;

    /// The member that the client keeps using until a call fails, unless it uses all of them in turn.
    fn member(&self) -> Option<SocketAddr> {
        None
    }

    /// Connects to the chosen member before the load starts.
    async fn connect(&mut self) -> Result<(), String>;

    /// Makes the next call use a new connection.
    fn renew(&mut self);

    /// Executes a call. For a read, returns the write whose value was found. The future is dropped on timeout.
    async fn call(&mut self, call: Call) -> Result<Option<Found>, Failure>;

    /// Gets ready for the next call after one that failed. The time for this counts towards no call.
    async fn recover(&mut self, kind: ErrorKind);
}

/// A request as the target sees it.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) op: Access,
    pub(crate) key: Vec<u8>,
    /// The value to write, which is empty for a read.
    pub(crate) value: Vec<u8>,
    /// For a scan, the number of keys and an exclusive end key.
    pub(crate) scan: Option<(u32, String)>,
}

/// Why a call did not succeed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) kind: ErrorKind,
    /// For a redirect, this says where the client was sent.
    pub(crate) detail: String,
    /// Whether the server may merely have closed an idle connection, so that the request is sent again on a new one.
    pub(crate) is_retried: bool,
}

impl Failure {
    pub(crate) fn new(kind: ErrorKind, detail: impl Into<String>) -> Failure {
        let detail = detail.into();
        Failure {
            kind,
            detail,
            is_retried: false,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            ErrorKind::Redirect => write!(f, "it redirects clients to {}", self.detail),
            _ => f.write_str(&self.detail),
        }
    }
}
