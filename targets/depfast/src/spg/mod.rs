//! The slowness propagation graph: who waits for whom in a running system.
//!
//! Each node exports what it has waited for ([`Trace::export`](crate::trace::Trace::export)); the graphs of all nodes,
//! of one group or several, merge into one. An edge says that its source waits for its target. It is **red** if the
//! source cannot go on without that one node, so that slowness spreads along it, and **green** if enough others may
//! answer instead. Its label `k/n` says that `k` of `n` answers are needed. A group that tolerates slow nodes has no
//! red edge.
//!
//! ```
//! use depfast::spg::{Color, Edge, Graph};
//!
//! let mut graph = Graph::default();
//! for shard in ["a", "b"] {
//!     let exported = format!(r#"{{"nodes": [], "edges": [
//!         {{"group": "{shard}", "from": "n1", "to": "n2", "needed": 2, "total": 3,
//!           "waits": [{{"label": "replication", "on": "quorum 2/3", "count": 7, "seconds": 0.01, "longest": 0.002}}]}}
//!     ]}}"#);
//!     graph.merge(&Graph::from_json(&exported).unwrap());
//! }
//! // The harness adds those who are not nodes themselves.
//! graph.add_wait("a", "client 1", "n1", 1, 1, "GET");
//! assert!(graph.edges.iter().all(|edge| edge.label() == "2/3" || edge.color() == Color::Red));
//! assert_eq!(graph.red().map(|edge| edge.from.as_str()).collect::<Vec<_>>(), ["client 1"]);
//! assert!(graph.to_dot().contains(r#""a/client 1" -> "a/n1" [color=red"#));
//! ```

mod dot;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::trace::{WaitStats, WaitsOn};

/// Nodes and the waits between them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Graph {
    /// All nodes that are known, by group and name.
    pub nodes: Vec<Node>,
    /// The edges, sorted by group, source, target and quorum, with at most one for each combination.
    pub edges: Vec<Edge>,
}

/// A node, and everything that it has waited for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Node {
    /// The node's group, which is empty if groups have no names.
    pub group: String,
    /// The node's name, which is unique within its group.
    pub name: String,
    /// All waits of the node, including those for its disk, its timers and its own coroutines.
    pub waits: Vec<Wait>,
}

/// The waits of one node that depend on another node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Edge {
    /// The group to which both nodes belong.
    pub group: String,
    /// The name of the node that waits.
    pub from: String,
    /// The name of the node that it waits for.
    pub to: String,
    /// The number of members that must agree for the wait to succeed.
    pub needed: usize,
    /// The number of members that can vote. Both numbers are 1 for a wait on a single peer.
    pub total: usize,
    /// The waits by their labels.
    pub waits: Vec<Wait>,
}

/// The waits at one point of the code.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Wait {
    /// The label in the protocol's code.
    pub label: String,
    /// The dependency of the wait, as [`WaitsOn`] displays it.
    pub on: String,
    /// How often a coroutine was suspended.
    pub count: u64,
    /// The time spent waiting.
    pub seconds: f64,
    /// The longest wait, in seconds.
    pub longest: f64,
}

/// Whether slowness can spread along an edge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Color {
    /// Slowness can spread along the edge, because its source cannot proceed without its target.
    Red,
    /// Slowness cannot spread along the edge, because other nodes can answer instead.
    Green,
}

impl Graph {
    /// Reads a graph that was exported.
    ///
    /// # Errors
    ///
    /// Fails if `json` is not an exported graph.
    pub fn from_json(json: &str) -> Result<Self, serde_json::Error> {
        serde_json::from_str(json)
    }

    /// The graph as JSON.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a graph has only plain values")
    }

    /// The graph in the language of Graphviz, with a box around each named group.
    pub fn to_dot(&self) -> String {
        dot::draw(self)
    }

    /// The edges along which slowness can spread.
    pub fn red(&self) -> impl Iterator<Item = &Edge> {
        self.edges.iter().filter(|edge| edge.color() == Color::Red)
    }

    /// Adds the waits of `other`, combining the nodes and edges that occur in both graphs.
    pub fn merge(&mut self, other: &Self) {
        let mut nodes = BTreeMap::new();
        for node in self.nodes.drain(..).chain(other.nodes.iter().cloned()) {
            let key = (node.group.clone(), node.name.clone());
            nodes
                .entry(key)
                .and_modify(|known: &mut Node| merge_waits(&mut known.waits, &node.waits))
                .or_insert(node);
        }
        self.nodes = nodes.into_values().collect();
        let mut edges = BTreeMap::new();
        for edge in self.edges.drain(..).chain(other.edges.iter().cloned()) {
            let names = (edge.group.clone(), edge.from.clone(), edge.to.clone());
            edges
                .entry((names, edge.needed, edge.total))
                .and_modify(|known: &mut Edge| merge_waits(&mut known.waits, &edge.waits))
                .or_insert(edge);
        }
        self.edges = edges.into_values().collect();
    }

    /// Adds one wait of unknown duration by `from` for `to`. This is meant for clients and other nodes that export no
    /// trace.
    pub fn add_wait(
        &mut self,
        group: &str,
        from: &str,
        to: &str,
        needed: usize,
        total: usize,
        label: &str,
    ) {
        let node = |name: &str| Node {
            group: group.to_owned(),
            name: name.to_owned(),
            waits: Vec::new(),
        };
        let wait = Wait {
            label: label.to_owned(),
            on: format!("{needed}/{total}"),
            count: 1,
            seconds: 0.0,
            longest: 0.0,
        };
        let edge = Edge {
            group: group.to_owned(),
            from: from.to_owned(),
            to: to.to_owned(),
            needed,
            total,
            waits: vec![wait],
        };
        self.merge(&Self {
            nodes: vec![node(from), node(to)],
            edges: vec![edge],
        });
    }
}

impl Edge {
    /// Returns red if the quorum cannot be reached without the edge's target, and green otherwise.
    pub const fn color(&self) -> Color {
        if self.needed < self.total {
            Color::Green
        } else {
            Color::Red
        }
    }

    /// Returns `k/n` for an edge that needs `k` answers from `n` members.
    pub fn label(&self) -> String {
        format!("{}/{}", self.needed, self.total)
    }

    /// Returns the total number of waits along this edge.
    pub fn count(&self) -> u64 {
        self.waits.iter().map(|wait| wait.count).sum()
    }
}

impl Wait {
    pub(crate) fn of(stats: &WaitStats) -> Self {
        Self {
            label: stats.label.to_owned(),
            on: stats.on.to_string(),
            count: stats.count,
            seconds: Duration::as_secs_f64(&stats.total),
            longest: Duration::as_secs_f64(&stats.longest),
        }
    }
}

fn merge_waits(waits: &mut Vec<Wait>, more: &[Wait]) {
    for wait in more {
        let same = |known: &&mut Wait| (&known.label, &known.on) == (&wait.label, &wait.on);
        if let Some(known) = waits.iter_mut().find(same) {
            known.count += wait.count;
            known.seconds += wait.seconds;
            known.longest = known.longest.max(wait.longest);
        } else {
            waits.push(wait.clone());
        }
    }
}

/// Returns the needed and the total number of answers, if the wait depends on other nodes.
pub(crate) const fn quorum(on: WaitsOn) -> Option<(usize, usize)> {
    match on {
        WaitsOn::Peer(_) => Some((1, 1)),
        WaitsOn::Quorum { needed, total } => Some((needed, total)),
        WaitsOn::Local | WaitsOn::Disk | WaitsOn::Time => None,
    }
}
