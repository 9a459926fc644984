use std::cell::{Cell, RefCell};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use super::client::EtcdClient;
use super::dialer::Dialer;

/// gRPC's initial backoff before it reconnects.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The equivalent of one instance of etcd's own client: a channel to every member, with gRPC's policy `round_robin`. It skips a
/// member whose connection is broken, but not one that is slow or silent.
#[derive(Debug)]
pub(super) struct SharedConnection {
    channels: Vec<Rc<MemberChannel>>,
    turn: Cell<usize>,
}

/// The channel to one member.
#[derive(Debug)]
pub(super) struct MemberChannel {
    pub(super) server: SocketAddr,
    dialer: Dialer,
    client: RefCell<Option<EtcdClient>>,
    is_broken: Cell<bool>,
}

impl SharedConnection {
    /// Creates a connection whose first request goes to the server at index `first`, modulo the number of servers.
    pub(super) fn new(servers: &[SocketAddr], first: usize, dialer: &Dialer) -> SharedConnection {
        let channel = |server: &SocketAddr| {
            Rc::new(MemberChannel {
                server: *server,
                dialer: dialer.clone(),
                client: RefCell::default(),
                is_broken: Cell::new(false),
            })
        };
        SharedConnection {
            channels: servers.iter().map(channel).collect(),
            turn: Cell::new(first),
        }
    }

    /// Returns the channel at index `number`, modulo the number of channels, without advancing the rotation.
    pub(super) fn channel(&self, number: usize) -> Rc<MemberChannel> {
        self.channels[number % self.channels.len()].clone()
    }

    /// The channel to the leader if one is given, or else the next that works. If none works, all are tried in turn.
    pub(super) fn choose(&self, leader: Option<SocketAddr>) -> Rc<MemberChannel> {
        let (first, count) = (self.turn.get(), self.channels.len());
        let fits = |turn: &usize| {
            let channel = &self.channels[turn % count];
            leader.map_or(!channel.is_broken.get(), |leader| leader == channel.server)
        };
        let chosen = (first..first + count).find(fits).unwrap_or(first) % count;
        self.turn.set(chosen + 1);
        self.channels[chosen].clone()
    }
}

impl MemberChannel {
    pub(super) fn client(&self) -> EtcdClient {
        self.client
            .borrow_mut()
            .get_or_insert_with(|| self.dialer.lazy(self.server))
            .clone()
    }

    /// Connects now, and logs in.
    pub(super) async fn connect(&self) -> Result<(), String> {
        self.client
            .replace(Some(self.dialer.connect(self.server).await?));
        Ok(())
    }

    /// Makes the next call reconnect. Calls in flight finish on the old connection.
    pub(super) fn renew(&self) {
        self.client.take();
    }

    /// Removes the channel from the rotation until it has reconnected.
    pub(super) fn mark_broken(self: Rc<Self>) {
        if !self.is_broken.replace(true) {
            self.renew();
            tokio::task::spawn_local(async move {
                while self.is_broken.get() {
                    tokio::time::sleep(RETRY_AFTER).await;
                    self.is_broken.set(self.connect().await.is_err());
                }
            });
        }
    }
}
