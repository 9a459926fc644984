use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use vocab::ids::NodeName;

/// The settings that an agent needs to observe its member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observe {
    /// The name of the member's logs.
    pub program: String,
    /// The other members; empty if their addresses do not tell their connections apart.
    pub members: BTreeMap<IpAddr, NodeName>,
    /// The addresses of the client nodes.
    pub clients: BTreeSet<IpAddr>,
}
