use std::net::SocketAddr;

use records::ErrorKind;

use super::Failure;
use crate::event_loop::members::MemberAddresses;
use crate::job::LoadJob;

/// Selects the member for a client with its own connection. It selects only among the job's servers.
#[derive(Debug)]
pub(crate) struct Route {
    servers: Vec<SocketAddr>,
    current: SocketAddr,
    /// Whether a redirect chose the current server. A redirect is more recent than the leader watch's information.
    was_redirected: bool,
}

impl Route {
    /// Starts at the server with index `first`, modulo the number of servers.
    pub(crate) fn new(servers: &[SocketAddr], first: usize) -> Route {
        Route {
            servers: servers.to_vec(),
            current: servers[first % servers.len()],
            was_redirected: false,
        }
    }

    /// Returns a route for each client of `job`.
    pub(crate) fn of_clients(job: &LoadJob) -> impl Iterator<Item = Route> {
        let clients = 0..job.workload.clients.get() as usize;
        clients.map(|client| Route::new(&job.servers, if job.to_leader { 0 } else { client }))
    }

    pub(crate) fn current(&self) -> SocketAddr {
        self.current
    }

    pub(crate) fn choose(&mut self, leader: Option<SocketAddr>) -> SocketAddr {
        self.current = leader
            .filter(|_| !self.was_redirected)
            .unwrap_or(self.current);
        self.current
    }

    /// Follows a redirect to the member `named` as `host:port`, or else moves to the next member.
    pub(crate) fn redirect(&mut self, named: Option<&str>) -> Failure {
        let members = MemberAddresses::new(&self.servers);
        let leader = named
            .and_then(|name| members.resolve(name))
            .filter(|address| self.servers.contains(address));
        self.was_redirected = leader.is_some();
        self.current = leader.unwrap_or_else(|| members.after(self.current));
        let to = match (leader, named) {
            (Some(leader), _) => leader.to_string(),
            (None, Some(name)) => {
                format!("{name:.200}, which is not among the members that the clients use")
            }
            (None, None) => "another member".to_owned(),
        };
        Failure::new(ErrorKind::Redirect, to)
    }

    /// Moves to the next member if the error means that the current one is unavailable.
    pub(crate) fn failed(&mut self, kind: ErrorKind) {
        if matches!(
            kind,
            ErrorKind::Connection | ErrorKind::Timeout | ErrorKind::ClusterDown
        ) {
            self.current = MemberAddresses::new(&self.servers).after(self.current);
            self.was_redirected = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_redirects_only_to_known_members() {
        let servers = [1, 2, 3].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let mut route = Route::new(&servers, 0);
        route.redirect(Some("127.0.0.1:3"));
        assert_eq!(route.choose(Some(servers[0])), servers[2]);
        assert!(
            route
                .redirect(Some("127.0.0.1:4"))
                .detail
                .contains("not among")
        );
        assert_eq!(route.choose(None), servers[0]);
        route.failed(ErrorKind::Timeout);
        assert_eq!(route.choose(None), servers[1]);
        assert_eq!(route.choose(Some(servers[0])), servers[0]);
    }
}
