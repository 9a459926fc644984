//! The clients of an open loop that wait for a request.

use std::collections::VecDeque;
use std::net::SocketAddr;

use crate::Workload;
use crate::load::Senders;

/// Which clients are idle, and which member each client uses.
#[derive(Debug)]
pub(super) struct IdleClients {
    /// The clients that have been idle for longest come first.
    regular: VecDeque<usize>,
    /// The clients that have not been needed so far. They send only if no other can, so they open no needless connections.
    spare: VecDeque<usize>,
    clients: Vec<Client>,
}

#[derive(Debug, Clone, Copy)]
struct Client {
    member: Option<SocketAddr>,
    is_spare: bool,
    is_idle: bool,
}

impl IdleClients {
    /// Returns how many of `count` clients are in use from the start of an open loop.
    pub(super) fn regular(count: usize) -> usize {
        count.min(Workload::default().clients.get() as usize)
    }

    /// Creates `count` clients, none of which is idle yet. Those after the first `regular` ones are spare.
    pub(super) fn new(count: usize, regular: usize) -> IdleClients {
        let client = |index| Client {
            member: None,
            is_spare: index >= regular,
            is_idle: false,
        };
        IdleClients {
            regular: VecDeque::new(),
            spare: VecDeque::new(),
            clients: (0..count).map(client).collect(),
        }
    }

    pub(super) fn add(&mut self, index: usize, member: Option<SocketAddr>) {
        let client = &mut self.clients[index];
        (client.member, client.is_idle) = (member, true);
        self.queue_of(index).push_back(index);
    }

    pub(super) fn take(&mut self, index: usize) {
        let queue = self.queue_of(index);
        if let Some(place) = queue.iter().position(|idle| *idle == index) {
            queue.remove(place);
        }
        let client = &mut self.clients[index];
        (client.is_spare, client.is_idle) = (false, false);
    }

    fn queue_of(&mut self, index: usize) -> &mut VecDeque<usize> {
        if self.clients[index].is_spare {
            &mut self.spare
        } else {
            &mut self.regular
        }
    }
}

impl Senders for IdleClients {
    fn count(&self) -> usize {
        self.clients.len()
    }

    fn member(&self, index: usize) -> Option<SocketAddr> {
        self.clients[index].member
    }

    fn is_waiting(&self, index: usize) -> bool {
        !self.clients[index].is_idle
    }

    fn free(&self, _: usize, member: Option<SocketAddr>) -> Option<usize> {
        let mut idle = self.regular.iter().chain(&self.spare).copied();
        idle.find(|index| member.is_none() || self.member(*index) == member)
    }
}
