//! Infers what a request waits for from the latency that small delays add to it.
//!
//! - `gradient`: how much of a delay on a set of members reaches the client, with its interval;
//! - `inference`: which sets to delay next, and the quorums that follow from them;
//! - `consistency`: findings that cannot both be true;
//! - `words`: the findings as sentences, and the check of durability.

mod consistency;
mod gradient;
mod inference;
mod suspicion;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use records::{OpKind, WaitEdge, WaitGraph, WaitNode};
use serde::Serialize;
use vocab::ids::{NodeName, Role};

pub use gradient::{Estimate, Gradient};
pub use inference::{Inference, Quorum};
pub use suspicion::{Support, Suspicion};
pub use words::{DurabilityCheck, Statement};

use records::string_enum;

/// A set of members.
pub type Members = BTreeSet<NodeName>;

string_enum! {
    /// What is delayed of a member.
    pub enum Component {
        /// What it sends to the client. Only delayed where a client asks several members at once.
        Answer = "answers",
        /// What it sends to other members.
        Link = "links",
        /// Its calls of fsync and the like.
        Flush = "flushes",
    }
}

/// The findings for one system in one configuration.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Explanation {
    /// The system's name, with any settings that distinguish it from others of that name.
    pub system: String,
    /// The version that the system's program prints.
    pub version: Option<String>,
    /// The system's declared durability.
    pub durability: String,
    /// The number of members that must flush a write to provide the declared durability.
    pub promised_flushes: usize,
    /// The findings for each kind of request and each entry member that was tried.
    pub requests: Vec<RequestPath>,
    /// Why the measurement did not begin, or ended early.
    pub failure: Option<String>,
    /// The causes that an earlier run has diagnosed, which are to be tested.
    #[serde(skip)]
    pub suspicions: Vec<Suspicion>,
    /// The time taken since the members were started.
    pub seconds: f64,
}

/// The waits of one kind of request when it is sent to one member.
#[derive(Debug, Clone, Serialize)]
pub struct RequestPath {
    /// A write or a read.
    pub operation: OpKind,
    /// The member that the client talks to, or the first of them.
    pub entry: NodeName,
    /// The role of each member, if it reports one.
    pub roles: BTreeMap<NodeName, Option<Role>>,
    /// The lower quartile of the latency without a delay.
    pub latency_ms: f64,
    /// The delay that was added.
    pub delay_ms: f64,
    /// The inferred waits for each kind of component.
    pub components: BTreeMap<Component, Inference>,
    /// The contradiction in each earlier measurement that was discarded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub contradictions: Vec<String>,
}

impl Explanation {
    /// Whether nothing is left unknown.
    pub fn is_complete(&self) -> bool {
        let mut all = self
            .requests
            .iter()
            .flat_map(|path| path.components.values());
        self.failure.is_none()
            && self.check_durability() != Some(DurabilityCheck::Unknown)
            && all.all(|found| found.unknown.is_none())
    }
}

impl RequestPath {
    /// The slowness propagation graph, with a group for each kind of component. Its node `c` is the client.
    pub fn graph(&self) -> WaitGraph {
        let (mut nodes, mut edges) = (Vec::new(), Vec::new());
        for (component, found) in &self.components {
            let (title, from) = match component {
                Component::Answer => ("answers to the client c", "c"),
                Component::Link => ("round trips between members", self.entry.as_str()),
                Component::Flush => ("flushes that the client c waits for", "c"),
            };
            let group = match (&found.unknown, found.quorums.is_empty()) {
                (Some(_), true) => format!("{title}: undecided"),
                (Some(_), false) => format!("{title}: partly undecided"),
                (None, true) => format!("{title}: none"),
                (None, false) => title.to_owned(),
            };
            nodes.extend(self.roles.keys().map(|name| WaitNode {
                group: group.clone(),
                name: name.to_string(),
                waits: Vec::new(),
            }));
            for quorum in &found.quorums {
                edges.extend(quorum.of.iter().map(|to| WaitEdge {
                    group: group.clone(),
                    from: from.to_owned(),
                    to: to.to_string(),
                    needed: quorum.needed,
                    total: quorum.of.len(),
                    waits: Vec::new(),
                }));
            }
        }
        WaitGraph { nodes, edges }
    }
}
