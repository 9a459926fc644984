//! The Redis protocol in front of a replica.

mod attachment;
mod backlog;
mod commands;
mod connection;
mod flush;
mod info;
mod input;
mod limits;
mod replies;
mod ticket;

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::env::Addresses;
use depfast::{Env, NodeId};

use crate::replica::Replica;
use backlog::Backlog;
use connection::Connection;
use flush::Flusher;
pub use limits::ClientLimits;
pub use ticket::Ticket;

/// The pause after a failed accept, most likely because there are too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The Redis front end of one replica.
pub struct FrontEnd {
    /// The real or simulated environment in which connections are served.
    pub env: Env,
    /// The replica that serves the requests.
    pub replica: Rc<dyn Replica>,
    /// The client address of each member, for redirections. The replica's own list of members takes precedence.
    pub addresses: Addresses,
    /// The limits on requests, unread replies and connections.
    pub limits: ClientLimits,
}

/// The state that the connections of one front end share.
struct FrontShared {
    front: FrontEnd,
    flusher: Flusher,
    backlog: Backlog,
    /// The long requests that are being read, or wait for the backlog.
    long_requests: Backlog,
    connections: Cell<usize>,
    /// The number of connections accepted so far, from which their IDs are taken.
    accepted: Cell<i64>,
}

impl FrontEnd {
    /// Returns a member's client address.
    fn address(&self, member: NodeId) -> Option<String> {
        let members = self.replica.members();
        let known = members.into_iter().find(|known| known.id == member);
        known.map_or_else(
            || self.addresses.get(&member).cloned(),
            |known| Some(known.client),
        )
    }

    /// Returns the members that vote, and their client addresses.
    fn members(&self) -> Addresses {
        match self.replica.members() {
            known if known.is_empty() => self.addresses.clone(),
            known => known
                .into_iter()
                .filter(|member| member.voter)
                .map(|member| (member.id, member.client))
                .collect(),
        }
    }

    /// Listens at `address` and serves clients from then on, in the background.
    ///
    /// # Errors
    ///
    /// Fails if the address is not available.
    pub async fn serve(self, address: &str) -> io::Result<()> {
        let env = self.env.clone();
        let listener = env.listen(address).await?;
        let shared = Rc::new(FrontShared {
            flusher: Flusher::new(&env),
            backlog: Backlog::new(
                &env,
                self.limits.backlog_bytes,
                self.limits.backlog_requests,
            ),
            long_requests: Backlog::new(&env, 0, input::LONG_REQUESTS),
            front: self,
            connections: Cell::new(0),
            accepted: Cell::new(0),
        });
        let flushing = Rc::clone(&shared);
        env.spawn(async move { flushing.flusher.run().await });
        env.clone().spawn(async move {
            loop {
                match listener.accept().await {
                    Ok(stream) => connection::start(&shared, stream),
                    Err(_) => env.timeout("accept pause", ACCEPT_PAUSE).await,
                }
            }
        });
        Ok(())
    }
}
