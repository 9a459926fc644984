//! The agent's part in admitting only the nodes to the ports of its programs.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

use faults::Firewall;
use tokio::sync::oneshot;
use vocab::terminal::error_chain;

use super::options::Isolation;
use super::serve::Agent;
use super::wire::{AgentResponse, RequestId};

impl Agent {
    /// Starts the firewall, and answers once it is in force.
    pub(super) fn admit_only(
        &mut self,
        id: RequestId,
        nodes: BTreeSet<IpAddr>,
    ) -> Result<(), String> {
        let Isolation::Machine {
            privileged: true,
            control,
            ..
        } = &self.setup.options.isolation
        else {
            return Err("firewall rules need root".to_owned());
        };
        let (tell, told) = oneshot::channel();
        let ssh_port = control.map(|control| control.local.port());
        let journal = &self.setup.guardian.journal;
        self.firewall = Some(Firewall::start(nodes, ssh_port, journal, |outcome| {
            let _unheard = tell.send(outcome.map_err(|error| error_chain(&error)));
        }));
        self.respond_later(id, async {
            let outcome = told.await.map_err(|error| error.to_string())?;
            outcome.map(|()| AgentResponse::Done)
        });
        Ok(())
    }
}

/// Returns the addresses from which this machine sends to `destinations`. With several networks, they may differ from its
/// node's address.
pub(super) fn sources(destinations: &BTreeSet<IpAddr>) -> BTreeSet<IpAddr> {
    let source = |destination: &IpAddr| {
        let any: IpAddr = match destination {
            IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
            IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        let socket = UdpSocket::bind((any, 0)).ok()?;
        // This chooses a route, and sends nothing.
        socket.connect((*destination, 1)).ok()?;
        Some(socket.local_addr().ok()?.ip())
    };
    destinations.iter().filter_map(source).collect()
}
