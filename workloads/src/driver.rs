//! The interface of a driver. It has no defaults, so an incomplete driver does not compile.

use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use crate::drivers::DriverSettings;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::load::{Found, Recorder, Reporter};

/// The clients of one protocol.
pub(crate) trait Driver {
    fn capabilities(&self) -> Capabilities;

    /// Runs the load of `job` to completion and returns its recorder.
    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError>;

    /// Creates a client that reads the sampled keys after the load.
    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError>;
}

/// The features that a driver supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capabilities {
    /// Whether a `command` target may use the driver.
    pub in_files: bool,
    /// Whether the driver works with `depbench load`, which knows only the addresses of the servers.
    pub by_hand: bool,
    /// The URL schemes that select the driver in `depbench load`, each with its default port.
    pub url_schemes: &'static [(&'static str, Option<u16>)],
    /// Whether depbench decides when each request is sent.
    pub paces_requests: bool,
    /// Whether every member takes all requests, so that connections can be spread over them.
    pub any_member_serves: bool,
    /// Whether several clients can have requests in flight on one connection.
    pub shares_connections: bool,
    /// Whether the driver supports range scans.
    pub scans: bool,
    /// Whether the driver can write keys that were not created before the load.
    pub inserts: bool,
    /// Whether a client is still answered after it has made a new connection.
    pub reconnects: bool,
}

/// A client that reads one value at a time from any reachable member.
pub(crate) trait KeyReader {
    /// The member that is asked next.
    fn server(&mut self) -> SocketAddr;

    /// Reads `key` within `limit`, and returns the write that produced its value, if it has one. After a failure, the reader
    /// switches to another member.
    fn read_one(&mut self, key: &[u8], limit: Duration) -> Result<Option<Found>, String>;
}
