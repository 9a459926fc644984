//! Detects the network interface and the disk that a node uses, unless the inventory names them, and tests them.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::time::Duration;

use faults::FaultLink;
use nix::ifaddrs::{InterfaceAddress, getifaddrs};
use node::blockdev::WholeDisk;

use super::options::{DeviceOverrides, Isolation};
use super::wire::{AgentResponse, FaultOrder};

/// The name of a node's network interface inside its namespace.
pub(super) const NODE_LINK: &str = "eth0";

/// The link that a network fault applies to, as seen from this node.
pub(super) fn fault_link(
    isolation: &Isolation,
    order: &FaultOrder,
) -> Result<Option<FaultLink>, String> {
    let link = match isolation {
        Isolation::None => return Ok(None),
        Isolation::Machine {
            peers, overrides, ..
        } => {
            let device = match &overrides.interface {
                Some(interface) => interface.clone(),
                None => link_of(order.address)?,
            };
            FaultLink {
                device: device.parse().map_err(|error| format!("{error}"))?,
                peer: peer_of(order.address, peers)?,
            }
        }
        Isolation::Node { uplink, .. } => FaultLink {
            device: NODE_LINK.parse().expect("a link name"),
            peer: uplink.hub_address().into(),
        },
        Isolation::Hub(_) => {
            let device =
                super::options::hub_link(&order.victim).map_err(|error| error.to_string())?;
            FaultLink {
                device,
                peer: order.address,
            }
        }
    };
    Ok(Some(link))
}

/// Returns the name of the local interface that has `address`.
fn link_of(address: IpAddr) -> Result<String, String> {
    let has_it = |link: &InterfaceAddress| {
        let Some(found) = link.address.as_ref() else {
            return false;
        };
        let four = found.as_sockaddr_in().map(|v4| IpAddr::from(v4.ip()));
        let six = found.as_sockaddr_in6().map(|v6| IpAddr::from(v6.ip()));
        four.or(six) == Some(address)
    };
    let link = links()?.into_iter().find(has_it).ok_or_else(|| {
        format!("no network interface of this machine has the address {address}: is `data_address` right?")
    })?;
    Ok(link.interface_name)
}

/// Returns a peer in the same address family as `address`, for measuring round trips.
fn peer_of(address: IpAddr, peers: &[IpAddr]) -> Result<IpAddr, String> {
    let is_alike = |peer: &&IpAddr| peer.is_ipv4() == address.is_ipv4();
    let peer = peers.iter().find(is_alike).copied();
    peer.ok_or_else(|| "there is no other node to measure round trips to".to_owned())
}

fn links() -> Result<Vec<InterfaceAddress>, String> {
    let links = getifaddrs();
    let links = links
        .map_err(|error| format!("cannot list the network interfaces of this machine: {error}"))?;
    Ok(links.collect())
}

/// The devices that the inventory names.
pub(super) fn overrides(isolation: &Isolation) -> DeviceOverrides {
    match isolation {
        Isolation::Machine { overrides, .. } => overrides.clone(),
        Isolation::None | Isolation::Hub(_) | Isolation::Node { .. } => DeviceOverrides::default(),
    }
}

/// Checks that the named devices exist and that servers can listen on their address.
pub(super) fn check(isolation: &Isolation) -> Result<(), String> {
    if let Isolation::Machine {
        listen: Some(address),
        ..
    } = isolation
    {
        // Binding is the only reliable test: the address may belong to another machine, or be link-local and need an
        // interface.
        let refused = TcpListener::bind((*address, 0)).err();
        if let Some(error) = refused {
            return Err(format!(
                "no server can listen on {address} there: {error}: give `data_address`, an address of this machine at which \
                 the other nodes reach it"
            ));
        }
    }
    let DeviceOverrides {
        interface,
        device,
        mount,
    } = overrides(isolation);
    mount
        .as_deref()
        .map_or(Ok(()), super::disk::check_mounted)?;
    if let Some(interface) = interface {
        let known: BTreeSet<String> = links()?
            .into_iter()
            .map(|link| link.interface_name)
            .collect();
        if !known.contains(&interface) {
            let known: Vec<String> = known.into_iter().collect();
            let known = known.join(", ");
            return Err(format!("there is no interface `{interface}`, only {known}"));
        }
    }
    match device.map(|device| WholeDisk::named(&device)) {
        Some(Err(error)) => Err(error.to_string()),
        Some(Ok(_)) | None => Ok(()),
    }
}

/// Long enough for the kernel to repeat a lost first packet twice.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

/// Tests whether this node can open a connection to `address`.
pub(super) async fn connect(address: SocketAddr) -> Result<AgentResponse, String> {
    match tokio::time::timeout(CONNECT_TIMEOUT, tokio::net::TcpStream::connect(address)).await {
        Ok(Ok(_)) => Ok(AgentResponse::Done),
        Ok(Err(error)) => Err(error.kind().to_string()),
        Err(_) => Err(format!("no answer within {CONNECT_TIMEOUT:?}")),
    }
}
