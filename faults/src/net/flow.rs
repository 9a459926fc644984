//! Selects the packets that a network fault affects.

mod rules;

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

pub(crate) use rules::{TrafficDirection, chain_name, versions};

/// The packets between a node and other hosts that a network fault affects. By default, a fault affects only outgoing
/// packets.
///
/// ```
/// # use depbench_faults::{Flow, RemoteHosts};
/// // The link from a node to 10.0.0.3, and nothing else of what the node sends.
/// let link = Flow { peers: RemoteHosts::Only(vec!["10.0.0.3".parse().unwrap()]), ..Flow::default() };
/// // Everything but what goes to the clients.
/// let servers_only = Flow { exempt: vec!["10.0.0.9".parse().unwrap()], ..Flow::default() };
/// assert!(Flow::default().is_everything() && !link.is_everything() && !servers_only.is_everything());
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Flow {
    /// The hosts at the other end.
    #[serde(default)]
    pub peers: RemoteHosts,
    /// Hosts whose traffic with the node is left alone, such as clients.
    #[serde(default)]
    pub exempt: Vec<IpAddr>,
    /// The control connections, which are always exempt. So are all other connections from the same host to the same
    /// port, so that a new connection can clean up after a broken one.
    #[serde(default)]
    pub control: Vec<TcpFlow>,
    /// Whether another fault may queue the same outgoing packets, which rules out the kernel's qdiscs.
    #[serde(default)]
    pub is_shared: bool,
}

/// The hosts at the other end of a flow.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RemoteHosts {
    /// All hosts.
    #[default]
    Everyone,
    /// Only the listed hosts.
    Only(Vec<IpAddr>),
}

/// A TCP connection as the node sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TcpFlow {
    /// The node's own end.
    pub local: SocketAddr,
    /// The other end.
    pub remote: SocketAddr,
}

impl Flow {
    /// Returns whether the flow includes the traffic with `peer`, apart from the control connections.
    pub(crate) fn covers(&self, peer: IpAddr) -> bool {
        !self.exempt.contains(&peer)
            && match &self.peers {
                RemoteHosts::Everyone => true,
                RemoteHosts::Only(peers) => peers.contains(&peer),
            }
    }

    /// Returns whether the flow includes all packets, so that no filter is needed.
    pub fn is_everything(&self) -> bool {
        self.peers == RemoteHosts::Everyone && self.exempt.is_empty() && self.control.is_empty()
    }
}

impl fmt::Display for Flow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.peers {
            RemoteHosts::Everyone => f.write_str("everyone")?,
            RemoteHosts::Only(peers) => f.write_str(&list(peers))?,
        }
        if !self.exempt.is_empty() {
            write!(f, " but {}", list(&self.exempt))?;
        }
        Ok(())
    }
}

fn list(addresses: &[IpAddr]) -> String {
    let texts: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    texts.join(", ")
}
