use std::collections::BTreeMap;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::timeout;
use vocab::ids::NodeName;

use super::error::{ClusterError, NodeError};
use super::link::Ending;
use super::node::{Node, NodeKind};

/// How long an agent and its guardian may take to undo their changes.
const UNDO_TIMEOUT: Duration = Duration::from_secs(60);

/// The nodes of a cluster: servers, clients, hub, each in the order of their numbers.
#[derive(Default, Clone)]
pub(super) struct NodeSet {
    nodes: BTreeMap<SortKey, Node>,
    /// The nodes that ended without confirming their clean-up and have no successor yet, each with the message that says so.
    unconfirmed: BTreeMap<NodeName, String>,
}

/// Sorts `s2` before `s10`.
type SortKey = (NodeKind, usize, NodeName);

fn sort_key(node: &Node) -> SortKey {
    let name = node.name();
    (node.kind(), name.as_str().len(), name.clone())
}

impl From<Node> for NodeSet {
    fn from(node: Node) -> NodeSet {
        let mut set = NodeSet::default();
        set.add(node);
        set
    }
}

impl NodeSet {
    /// Adds a node. Its agent has only started because nothing of an earlier one with its name was left.
    pub(super) fn add(&mut self, node: Node) {
        self.unconfirmed.remove(node.name());
        self.nodes.insert(sort_key(&node), node);
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values()
    }

    pub(super) fn of(&self, kind: NodeKind) -> impl Iterator<Item = &Node> {
        self.all().filter(move |node| node.kind() == kind)
    }

    pub(super) fn node(&self, name: &NodeName) -> Result<&Node, ClusterError> {
        self.all()
            .find(|node| node.name() == name)
            .ok_or_else(|| ClusterError::UnknownNode {
                name: name.clone(),
                known: self.all().map(|node| node.name().to_string()).collect(),
            })
    }

    /// Makes all agents undo their changes, and waits until they have ended. It succeeds only if each has confirmed that.
    pub(super) async fn shut_down(&mut self) -> Result<(), ClusterError> {
        let mut problems = self.end_all().await;
        problems.extend(std::mem::take(&mut self.unconfirmed).into_values());
        settle(problems)
    }

    /// Shuts down after `error` and returns it, unless it is an interruption, which would claim that everything was undone.
    pub(super) async fn abandon(mut self, error: ClusterError) -> ClusterError {
        match (self.shut_down().await, error) {
            (Err(left), ClusterError::Interrupted) => left,
            (_, error) => error,
        }
    }

    /// Shuts down all nodes, to be rebuilt. A missing confirmation counts only if they are not.
    pub(super) async fn make_way(&mut self) -> Result<(), ClusterError> {
        settle(self.end_all().await)
    }

    /// Like [`NodeSet::make_way`], for one node.
    pub(super) async fn make_way_for(&mut self, name: &NodeName) -> Result<(), ClusterError> {
        let sort_key = sort_key(self.node(name)?);
        let node = self.nodes.remove(&sort_key);
        settle(self.end(node.into_iter().collect()).await)
    }

    /// Ends all nodes, the hub last.
    async fn end_all(&mut self) -> Vec<String> {
        let (hubs, others): (Vec<_>, Vec<_>) = std::mem::take(&mut self.nodes)
            .into_values()
            .partition(|node| node.kind() == NodeKind::Hub);
        let mut problems = self.end(others).await;
        problems.extend(self.end(hubs).await);
        problems
    }

    /// Ends these nodes, and returns what they could not undo.
    async fn end(&mut self, nodes: Vec<Node>) -> Vec<String> {
        let mut all = Vec::new();
        let endings: JoinSet<_> = nodes.into_iter().map(end).collect();
        for (node, mut problems, ending) in endings.join_all().await {
            let name = node.name();
            match ending {
                Some(Ending::Undone) => {}
                // This includes the agent's own problems.
                Some(Ending::Incomplete(said)) => problems = vec![format!("node {name}: {said}")],
                Some(Ending::Unconfirmed) => {
                    self.unconfirmed.insert(name.clone(), unconfirmed(&node));
                }
                None => problems.push(format!(
                    "node {name}: still cleaning up after {UNDO_TIMEOUT:?}"
                )),
            }
            all.extend(problems);
        }
        all
    }
}

fn settle(problems: Vec<String>) -> Result<(), ClusterError> {
    if problems.is_empty() {
        Ok(())
    } else {
        Err(ClusterError::Left { problems })
    }
}

/// Returns the node, the problems that its agent reported, and how it ended unless that took too long.
async fn end(node: Node) -> (Node, Vec<String>, Option<Ending>) {
    let problems = match node.goodbye().await {
        Ok(problems) => problems,
        // The guardian of a lost agent already undoes its changes.
        Err(NodeError::Lost { .. }) => Vec::new(),
        Err(error) => vec![error.to_string()],
    };
    let ending = timeout(UNDO_TIMEOUT, node.ended()).await.ok();
    (node, problems, ending)
}

fn unconfirmed(node: &Node) -> String {
    format!(
        "{}; nothing confirms that it cleaned up, although a node that is only cut off does so by itself when its lease expires",
        node.lost_error()
    )
}
