use std::net::SocketAddr;

use vocab::time::Monotonic;

use super::members::MemberAddresses;
use super::poller::Poller;

/// The addresses of the pilot and the copilot, in that order.
pub(crate) type Pilots = [SocketAddr; 2];

/// Finds out which two members order the requests, on a connection of its own within the loop.
pub(crate) trait PilotDiscovery {
    /// Asks soon instead of at the next regular time.
    fn ask_soon(&mut self, now: Monotonic);

    /// Sends a query when one is due, and switches to the next member if the current one does not respond.
    fn maintain(
        &mut self,
        now: Monotonic,
        poller: &Poller,
        token: usize,
        members: &MemberAddresses<'_>,
    );

    /// Reads a member's response, and switches to the next member.
    fn on_io(
        &mut self,
        now: Monotonic,
        buffer: &mut [u8],
        members: &mut MemberAddresses<'_>,
    ) -> Option<Pilots>;
}
