//! What a request waits for, learned from the latency that small delays add to it.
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

use serde::Serialize;
use vocab::ids::{NodeName, Role};

pub use gradient::{Estimate, Gradient};
pub use inference::{Inference, Quorum};
pub use suspicion::{Support, Suspicion};
pub use words::{DurabilityCheck, Statement};

use crate::string_enum::string_enum;
use crate::{OpKind, WaitEdge, WaitGraph, WaitNode};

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

/// What was learned of one system in one set-up.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Explanation {
    /// Its name, with what sets it apart from others of that name.
    pub system: String,
    /// What its program prints as its version.
    pub version: Option<String>,
    /// The durability that it is labelled with.
    pub durability: String,
    /// How many members must flush a write for that label to be true.
    pub promised_flushes: usize,
    /// The kinds of request, each from the places of a client that were tried.
    pub requests: Vec<RequestPath>,
    /// Why the measurement did not begin, or ended early.
    pub failure: Option<String>,
    /// What an earlier run suspects of the system.
    #[serde(skip)]
    pub suspicions: Vec<Suspicion>,
    /// How long it took, from the start of the members.
    pub seconds: f64,
}

/// What one kind of request waits for, when it is sent to one member.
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
    /// What it waits for, of each kind of component.
    pub components: BTreeMap<Component, Inference>,
    /// What was wrong with each earlier measurement that was discarded.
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
