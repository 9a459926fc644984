//! Separates a node from the rest of the machine with namespaces. This happens before the process has a second thread,
//! because a process with several threads cannot enter user and mount namespaces.

use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::AsFd;

use nix::sched::{CloneFlags, setns};
use node::guardian::{self, GuardianHandle, NamespacePlan};
use node::journal::{self, NodeRef, Unhealed};
use node::links::{LinkError, LinkName, Links};
use node::netns::NetNs;
use vocab::ids::NodeName;

use super::interfaces::NODE_LINK;
use super::log;
use super::options::{AgentOptions, Isolation, Privilege, Uplink, hub_link};

/// The prefix length by which the hub tells its links apart.
const HUB_PREFIX: u8 = 24;

/// Starts the guardian, enters the node's namespaces, and links them to the hub.
///
/// # Errors
/// Fails with a hint if something is missing or not permitted.
pub(super) fn enter(options: &AgentOptions) -> Result<GuardianHandle, String> {
    let start_guardian = || {
        let start = guardian::GuardianOptions {
            journal: options.journal.clone(),
            purpose: options.purpose.clone(),
            namespaces: plan(&options.isolation),
        };
        guardian::start(&start).map_err(|error| error.to_string())
    };
    if let Isolation::Node { privilege, uplink } = &options.isolation {
        let hub = join_hub(*privilege, uplink)?;
        let handle = start_guardian()?;
        link_to_hub(&options.purpose.node, uplink, &hub)?;
        return Ok(handle);
    }
    heal_dead_runs(options)?;
    let handle = start_guardian()?;
    if let Isolation::Hub(_) = &options.isolation {
        let here = NetNs::current().and_then(|network| network.enable_forwarding());
        here.map_err(|error| format!("cannot let the hub route packets: {error}"))?;
    }
    Ok(handle)
}

/// Undoes the changes of runs whose processes are all dead, before new ones are made. For the nodes of one machine the hub
/// does this.
///
/// # Errors
/// Fails if the node would share the machine with a change that may still act on it. That is one of its own earlier agent, or one that
/// was found on a machine whose network it uses.
fn heal_dead_runs(options: &AgentOptions) -> Result<(), String> {
    let report = match journal::heal(&options.journal) {
        Ok(report) if report.is_complete() => return Ok(()),
        Ok(report) => report,
        Err(error) => {
            log(&error.to_string());
            return Ok(());
        }
    };
    let NodeRef { run, node } = &options.purpose;
    let earlier = format!("{run}-{node}-");
    let is_own = |entry: &Unhealed| entry.owner.to_string().starts_with(&earlier);
    let is_machine = matches!(options.isolation, Isolation::Machine { .. });
    if report.unhealed.iter().any(is_own) || is_machine && !report.left.is_empty() {
        return Err(report.problems().join("; "));
    }
    // Other entries stay in the journal. A later step that they block reports its own error.
    log(&report.to_string());
    Ok(())
}

fn plan(isolation: &Isolation) -> NamespacePlan {
    match isolation {
        Isolation::None
        | Isolation::Machine {
            privileged: false, ..
        } => NamespacePlan::shared(),
        Isolation::Machine {
            privileged: true, ..
        } => NamespacePlan::machine(),
        Isolation::Hub(Privilege::UserNamespace) => NamespacePlan::isolated_as_user(),
        // A node has already joined its hub's user namespace.
        Isolation::Hub(Privilege::Root) | Isolation::Node { .. } => NamespacePlan::isolated(),
    }
}

/// Opens the hub's network namespace, which is not visible from inside the node, and joins the hub's user namespace.
fn join_hub(privilege: Privilege, uplink: &Uplink) -> Result<NetNs, String> {
    let network = NetNs::of(uplink.hub)
        .map_err(|error| format!("cannot inspect the hub's network namespace: {error}"))?;
    if privilege == Privilege::UserNamespace {
        let join = || -> io::Result<()> {
            let namespace = File::open(format!("/proc/{}/ns/user", uplink.hub))?;
            Ok(setns(namespace.as_fd(), CloneFlags::CLONE_NEWUSER)?)
        };
        join().map_err(|error| format!("cannot enter the hub's user namespace: {error}"))?;
    }
    Ok(network)
}

/// Creates the veth pair between this node and its hub.
pub(crate) fn link_to_hub(node: &NodeName, uplink: &Uplink, hub: &NetNs) -> Result<(), String> {
    let near: LinkName = NODE_LINK.parse().expect("a link name");
    let far = hub_link(node).map_err(|error| error.to_string())?;
    pair(&near, &far, uplink, hub).map_err(|error| error.to_string())
}

fn pair(near: &LinkName, far: &LinkName, uplink: &Uplink, hub: &NetNs) -> Result<(), LinkError> {
    let here = Links::open()?;
    let there = Links::open_in(hub)?;
    // The link of a node that died is removed with its namespace, but the kernel may take a moment.
    there.delete(far)?;
    here.create_veth(near, far, hub.as_fd())?;
    for (links, link, address, prefix) in [
        (&there, far, uplink.hub_address(), HUB_PREFIX),
        (&here, near, uplink.node_address(), Uplink::PREFIX),
    ] {
        links.add_address(link, IpAddr::V4(address), prefix)?;
        links.set_up(link)?;
    }
    // The peers are not on this link, so routes to the two halves of the subnet override the one that came with the address.
    let half = Uplink::PREFIX + 1;
    let upper = Ipv4Addr::from_bits(Uplink::NETWORK.to_bits() | 1 << (32 - half));
    [
        (Ipv4Addr::UNSPECIFIED, 0),
        (Uplink::NETWORK, half),
        (upper, half),
    ]
    .into_iter()
    .try_for_each(|(network, prefix)| {
        here.add_route(network.into(), prefix, uplink.hub_address().into())
    })
}
