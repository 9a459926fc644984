use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use faults::TcpFlow;
use node::journal::NodeRef;
use node::links::LinkName;
use serde::{Deserialize, Serialize};
use vocab::ids::{NameError, NodeName};
use vocab::units::Span;

/// How long an agent keeps faults and processes without hearing from its controller.
pub const DEFAULT_LEASE: Span = Span::seconds(15);

/// The configuration of an agent, which is passed as JSON in its only argument.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentOptions {
    /// The run and the node.
    pub purpose: NodeRef,
    /// The directory of the undo journal.
    pub journal: PathBuf,
    /// The node's directory, which the agent creates and removes.
    pub dir: PathBuf,
    /// How long the agent keeps running without a frame from the controller.
    pub lease: Span,
    /// How the node is isolated from the rest of the machine.
    pub isolation: Isolation,
}

/// How a node is isolated from the rest of its machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Isolation {
    /// The agent is an ordinary process without isolation.
    None,
    /// The node is the whole machine and uses its network. A privileged agent has its own PID and mount namespaces, so
    /// that processes and mounts end with it.
    Machine {
        /// Whether the agent is root.
        privileged: bool,
        /// The connection on which the controller is reached, which network faults leave alone.
        control: Option<TcpFlow>,
        /// The addresses of the other nodes.
        peers: Vec<IpAddr>,
        /// The address on which the node's servers listen, if it runs any.
        listen: Option<IpAddr>,
        /// The devices that the inventory names.
        overrides: DeviceOverrides,
    },
    /// The node has its own namespaces, and routes between the other nodes.
    Hub(Privilege),
    /// The node has its own namespaces, and is linked to a hub.
    Node {
        /// The privilege, which must match the hub's.
        privilege: Privilege,
        /// The link to the hub.
        uplink: Uplink,
    },
}

/// Devices that an inventory names instead of leaving them to detection.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DeviceOverrides {
    /// The network interface to the other nodes.
    pub interface: Option<String>,
    /// The block device below the servers' data.
    pub device: Option<PathBuf>,
    /// The directory at which a disk for that data must be mounted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mount: Option<PathBuf>,
}

/// The source of the privilege to create namespaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Privilege {
    /// This process is privileged already.
    Root,
    /// The hub creates a user namespace, which its nodes join.
    UserNamespace,
}

/// A node's link to its hub.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Uplink {
    /// The PID of the hub's agent, in the namespace in which the node's agent starts.
    pub hub: i32,
    /// The third octet of the node's address `10.77.N.2`, different for every node of a hub.
    pub subnet: u8,
}

impl Isolation {
    /// Returns whether the node lacks a PID namespace that would end its processes with the agent.
    pub(super) fn is_shared(&self) -> bool {
        matches!(
            self,
            Isolation::None
                | Isolation::Machine {
                    privileged: false,
                    ..
                }
        )
    }
}

impl Uplink {
    /// The subnet of all nodes. Some servers admit only peers from their own subnet.
    pub(crate) const NETWORK: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 0);
    pub(crate) const PREFIX: u8 = 16;

    /// The node's address.
    pub fn node_address(&self) -> Ipv4Addr {
        Ipv4Addr::new(10, 77, self.subnet, 2)
    }

    /// The hub's address on this link.
    pub fn hub_address(&self) -> Ipv4Addr {
        Ipv4Addr::new(10, 77, self.subnet, 1)
    }
}

/// The name of a node's link at the hub's end.
///
/// # Errors
/// Fails if the name of the node is too long for a link.
pub(super) fn hub_link(node: &NodeName) -> Result<LinkName, NameError> {
    format!("{}{node}", LinkName::PREFIX).parse()
}

impl AgentOptions {
    /// The arguments that start an agent with these options.
    pub fn arguments(&self) -> [OsString; 2] {
        let json = serde_json::to_string(self).expect("options have only string keys");
        ["agent".into(), json.into()]
    }
}
