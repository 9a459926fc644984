use node::journal::NodeRef;

use super::{RunningError, RunningNode, list};
use crate::cluster::state::StateDir;
use crate::control::client;

/// A running node, either local or remote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LiveNode {
    /// A node on this machine.
    Local(RunningNode),
    /// A remote machine, which is reached through its controller on this machine.
    Remote(NodeRef),
}

impl LiveNode {
    /// Returns the names of the run and the node.
    pub fn purpose(&self) -> &NodeRef {
        match self {
            LiveNode::Local(node) => &node.purpose,
            LiveNode::Remote(purpose) => purpose,
        }
    }

    /// The name in the form `run/node`, which is unique across runs.
    pub fn full_name(&self) -> String {
        let NodeRef { run, node } = self.purpose();
        format!("{run}/{node}")
    }
}

/// All nodes that are up.
///
/// # Errors
/// Fails if the state directory or `/proc` cannot be read.
pub async fn everywhere(state: &StateDir) -> Result<Vec<LiveNode>, RunningError> {
    let here = list(state)?;
    let unreadable = RunningError::reading("/proc/net/unix".as_ref());
    let controlled = client::nodes().await.map_err(unreadable)?;
    // Controllers list their local nodes too.
    let is_here = |there: &NodeRef| here.iter().any(|node| node.purpose.run == there.run);
    let there: Vec<LiveNode> = controlled
        .into_iter()
        .filter(|purpose| !is_here(purpose))
        .map(LiveNode::Remote)
        .collect();
    let mut up: Vec<LiveNode> = here.into_iter().map(LiveNode::Local).chain(there).collect();
    up.sort_by_key(LiveNode::full_name);
    Ok(up)
}

/// Finds the node named `wanted`, such as `s1`, or `run/s1` if several runs have that node.
///
/// # Errors
/// Fails unless exactly one node matches.
pub fn find(up: &[LiveNode], wanted: &str) -> Result<LiveNode, RunningError> {
    let fits =
        |node: &&LiveNode| node.purpose().node.as_str() == wanted || node.full_name() == wanted;
    let mut fitting = up.iter().filter(fits);
    match (fitting.next(), fitting.next()) {
        (Some(only), None) => Ok(only.clone()),
        (None, _) => Err(RunningError::Unknown {
            wanted: wanted.to_owned(),
            up: up.iter().map(LiveNode::full_name).collect(),
        }),
        (Some(_), Some(_)) => Err(RunningError::Ambiguous {
            wanted: wanted.to_owned(),
            up: up.iter().filter(fits).map(LiveNode::full_name).collect(),
        }),
    }
}
