//! What every protocol provides. Nothing here has a default, so a new driver that leaves something out does not compile.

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

    /// Makes the load of `job` until it is over, and returns what was recorded.
    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError>;

    /// A client that reads the sampled keys after the load.
    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn ReadOne + 's>, LoadError>;
}

/// What the rest of depbench must know about a driver.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capabilities {
    /// Whether a `command` target may name it.
    pub in_files: bool,
    /// Whether `depbench load` can use it, which knows only the addresses of the servers.
    pub by_hand: bool,
    /// The URL schemes that choose it in `depbench load`, each with the port that its clients assume.
    pub url_schemes: &'static [(&'static str, Option<u16>)],
    /// Whether depbench decides when each request is sent.
    pub paces_requests: bool,
    /// Whether every member takes all requests, so that connections can be spread over them.
    pub any_member_serves: bool,
    /// Whether several clients can have requests in flight on one connection.
    pub shares_connections: bool,
    /// Whether it can get keys in their order.
    pub scans: bool,
    /// Whether it can write keys that were not created before the load.
    pub inserts: bool,
    /// Whether a client is still answered after it has made a new connection.
    pub reconnects: bool,
}

/// Reads one value after the other over whatever connection works.
pub(crate) trait ReadOne {
    /// The member that is asked next.
    fn server(&mut self) -> SocketAddr;

    /// The write that the value of `key` comes from, if there is a value; takes `limit` at most, and after a failure
    /// goes on to another member.
    fn read_one(&mut self, key: &[u8], limit: Duration) -> Result<Option<Found>, String>;
}
