use std::cell::RefCell;
use std::net::SocketAddr;

use super::client::EtcdClient;
use super::connector::Connector;
use crate::load::ServiceRecord;

/// A connection that several clients share, moved on to the next member by whichever of them finds it useless first.
#[derive(Debug)]
pub(super) struct SharedConnection {
    servers: Vec<SocketAddr>,
    connector: Connector,
    current: RefCell<ConnectedMember>,
    pub(super) service: RefCell<ServiceRecord>,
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
    /// A connection to the member `first` of `servers`, made now if that is possible; else when it is first used.
    pub(super) async fn start(
        servers: Vec<SocketAddr>,
        first: usize,
        connector: Connector,
    ) -> (SharedConnection, Result<(), String>) {
        let server = servers[first % servers.len()];
        let (client, result) = match connector.connect(server).await {
            Ok(client) => (client, Ok(())),
            Err(error) => (connector.lazy(server), Err(error)),
        };
        let mut service = ServiceRecord::default();
        if let Err(error) = &result {
            service.failed(server, error);
        }
        let connection = SharedConnection {
            servers,
            connector,
            current: RefCell::new(ConnectedMember {
                server,
                client,
                generation: first,
            }),
            service: RefCell::new(service),
        };
        (connection, result)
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
