use std::collections::BTreeMap;

use serde::Deserialize;

/// The slowness propagation graph of a trial, which shows who waited for whom. It has only the fields needed for drawing.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct WaitGraph {
    /// All known nodes.
    pub nodes: Vec<WaitNode>,
    /// The edges, with at most one for each source, destination and quorum.
    pub edges: Vec<WaitEdge>,
}

/// A node that waits or is waited for.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct WaitNode {
    /// The node's group, which is empty if groups have no names.
    pub group: String,
    /// The node's name, which is unique within its group.
    pub name: String,
    /// All waits that the node has traced.
    #[serde(default)]
    pub waits: Vec<WaitCount>,
}

/// The waits of one node that involve another node.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct WaitEdge {
    /// The group of both nodes.
    pub group: String,
    /// The member that waits.
    pub from: String,
    /// The member that it waits for.
    pub to: String,
    /// The number of replies that the quorum needs.
    pub needed: usize,
    /// The number of members that can reply.
    pub total: usize,
    /// The waits by their labels.
    pub waits: Vec<WaitCount>,
}

/// The waits at one point of the code.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct WaitCount {
    /// The label in the protocol's code.
    pub label: String,
    /// The number of waits.
    pub count: u64,
    /// The total time spent waiting.
    #[serde(default)]
    pub seconds: f64,
}

impl WaitGraph {
    /// The mean time of each label over all nodes, in milliseconds.
    pub fn means_ms(&self) -> BTreeMap<String, f64> {
        let mut sums = BTreeMap::<_, (f64, f64)>::new();
        for wait in self
            .nodes
            .iter()
            .flat_map(|node| &node.waits)
            .filter(|wait| wait.count > 0)
        {
            let (seconds, count) = sums.entry(&wait.label).or_default();
            *seconds += wait.seconds;
            *count += wait.count as f64;
        }
        sums.into_iter()
            .map(|(label, (seconds, count))| (label.clone(), 1e3 * seconds / count))
            .collect()
    }
}

impl WaitEdge {
    /// Whether slowness can spread along the edge, because `from` cannot continue without `to`.
    pub fn spreads(&self) -> bool {
        self.needed >= self.total
    }

    /// Returns the total number of waits on the edge.
    pub fn count(&self) -> u64 {
        self.waits.iter().map(|wait| wait.count).sum()
    }
}
