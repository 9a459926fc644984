use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs};

thread_local! {
    /// Each host name is looked up only once, because all clients of the thread wait meanwhile.
    static RESOLVED: RefCell<BTreeMap<String, Vec<SocketAddr>>> = RefCell::default();
}

/// The addresses of the target's members and of its leader.
#[derive(Debug)]
pub(crate) struct MemberAddresses<'s> {
    servers: &'s [SocketAddr],
    /// The leader's address, as reported by a member.
    leader: Option<SocketAddr>,
}

impl<'s> MemberAddresses<'s> {
    pub(crate) fn new(servers: &'s [SocketAddr]) -> MemberAddresses<'s> {
        MemberAddresses {
            servers,
            leader: None,
        }
    }

    /// Resolves a `host:port` from a redirect. If it has several addresses, one from the list of servers is preferred.
    pub(crate) fn resolve(&self, name: &str) -> Option<SocketAddr> {
        if let Ok(address) = name.parse() {
            return Some(address);
        }
        RESOLVED.with_borrow_mut(|resolved| {
            let found = resolved
                .entry(name.to_owned())
                .or_insert_with(|| name.to_socket_addrs().into_iter().flatten().collect());
            let listed = found.iter().find(|address| self.servers.contains(address));
            listed.or(found.first()).copied()
        })
    }

    /// Returns the member after `server` in the list, or the first member if `server` is not listed.
    pub(crate) fn after(&self, server: SocketAddr) -> SocketAddr {
        let index = self.servers.iter().position(|address| *address == server);
        self.servers[index.map_or(0, |index| (index + 1) % self.servers.len())]
    }

    /// Sets the leader, and returns whether it changed.
    pub(crate) fn set_leader(&mut self, leader: Option<SocketAddr>) -> bool {
        let is_new = self.leader != leader;
        self.leader = leader;
        is_new
    }

    /// The member to try after the connection to `server` broke: the leader if it is another one, else the next.
    pub(crate) fn after_failure(&mut self, server: SocketAddr) -> SocketAddr {
        self.leader.take_if(|leader| *leader == server);
        self.leader.unwrap_or_else(|| self.after(server))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_resolves_to_the_address_in_the_list() {
        let servers: Vec<SocketAddr> = ["127.0.0.1:7001", "127.0.0.1:7002"]
            .map(|address| address.parse().unwrap())
            .to_vec();
        let members = MemberAddresses::new(&servers);
        assert_eq!(members.resolve("[::1]:7002"), "[::1]:7002".parse().ok());
        // This must hold even if `localhost` resolves to ::1 first.
        assert_eq!(members.resolve("localhost:7002"), Some(servers[1]));
        assert_eq!(members.resolve("localhost:7002"), Some(servers[1]));
        assert_eq!(members.resolve("nowhere"), None);
    }
}
