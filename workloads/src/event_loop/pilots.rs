use std::net::SocketAddr;

use vocab::time::Monotonic;

use super::members::MemberAddresses;
use super::poller::Poller;

/// Where the two pilots are, the prior one first.
pub(crate) type Pilots = [SocketAddr; 2];

/// Finds out which two members order the requests, on a connection of its own within the loop.
pub(crate) trait PilotDiscovery {
    /// Asks soon instead of at the next regular time.
    fn ask_soon(&mut self, now: Monotonic);

    /// Asks when it is time to; turns to the next member when one does not answer.
    fn maintain(
        &mut self,
        now: Monotonic,
        poller: &Poller,
        token: usize,
        members: &MemberAddresses<'_>,
    );

    /// Reads what a member says, and turns to the next one.
    fn on_io(
        &mut self,
        now: Monotonic,
        buffer: &mut [u8],
        members: &mut MemberAddresses<'_>,
    ) -> Option<Pilots>;
}
