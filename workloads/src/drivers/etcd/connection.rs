use std::cell::RefCell;
use std::net::SocketAddr;

use super::client::EtcdClient;
use super::connector::Connector;

/// A connection that several clients share, moved on to the next member by whichever of them finds it useless first.
#[derive(Debug)]
pub(super) struct SharedConnection {
    servers: Vec<SocketAddr>,
    connector: Connector,
    current: RefCell<ConnectedMember>,
}

/// The member a shared connection is connected to.
#[derive(Debug, Clone)]
pub(super) struct ConnectedMember {
    pub(super) server: SocketAddr,
    pub(super) client: EtcdClient,
    /// Counts the members there were.
    generation: usize,
}

impl SharedConnection {
    /// A connection to the member `first` of `servers`, which is made when it is first used.
    pub(super) fn new(
        servers: Vec<SocketAddr>,
        first: usize,
        connector: Connector,
    ) -> SharedConnection {
        let server = servers[first % servers.len()];
        let current = RefCell::new(ConnectedMember {
            server,
            client: connector.lazy(server),
            generation: first,
        });
        SharedConnection {
            servers,
            connector,
            current,
        }
    }

    /// Connects now, and logs in.
    pub(super) async fn connect(&self) -> Result<(), String> {
        let client = self.connector.connect(self.current().server).await?;
        self.current.borrow_mut().client = client;
        Ok(())
    }

    /// The member it is connected to at present.
    pub(super) fn current(&self) -> ConnectedMember {
        self.current.borrow().clone()
    }

    /// Connects to the same member again. Calls in flight end on the old connection.
    pub(super) fn renew(&self) {
        let mut current = self.current.borrow_mut();
        current.client = self.connector.lazy(current.server);
    }

    /// Goes to the leader, if it is another member.
    pub(super) fn follow(&self, leader: SocketAddr) {
        let mut current = self.current.borrow_mut();
        if current.server != leader {
            current.generation += 1;
            current.server = leader;
            current.client = self.connector.lazy(leader);
        }
    }

    /// Goes on to the next member, unless another client did that since `failed` was the current one.
    pub(super) fn leave(&self, failed: &ConnectedMember) {
        let mut current = self.current.borrow_mut();
        if current.generation == failed.generation {
            current.generation += 1;
            current.server = self.servers[current.generation % self.servers.len()];
            current.client = self.connector.lazy(current.server);
        }
    }
}
