use std::collections::BTreeMap;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::timeout;
use vocab::ids::NodeName;

use super::error::{ClusterError, NodeError};
use super::node::{Node, NodeKind};

/// How long an agent and its guardian may take to undo their changes.
const UNDO_TIMEOUT: Duration = Duration::from_secs(60);

/// The nodes of a cluster: servers, clients, hub, each in the order of their numbers.
#[derive(Default, Clone)]
pub(super) struct NodeSet(BTreeMap<SortKey, Node>);

/// Sorts `s2` before `s10`.
type SortKey = (NodeKind, usize, NodeName);

fn sort_key(node: &Node) -> SortKey {
    let name = node.name();
    (node.kind(), name.as_str().len(), name.clone())
}

impl From<Node> for NodeSet {
    fn from(node: Node) -> NodeSet {
        NodeSet(BTreeMap::from([(sort_key(&node), node)]))
    }
}

impl NodeSet {
    pub(super) fn add(&mut self, node: Node) {
        self.0.insert(sort_key(&node), node);
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Node> {
        self.0.values()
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

    /// Makes all agents undo their changes, the hub's last, and waits until they have ended.
    pub(super) async fn shut_down(&mut self) -> Result<(), ClusterError> {
        let (hubs, others): (Vec<_>, Vec<_>) = std::mem::take(&mut self.0)
            .into_values()
            .partition(|node| node.kind() == NodeKind::Hub);
        let mut problems = shut_down(others).await;
        problems.extend(shut_down(hubs).await);
        settle(problems)
    }

    /// Shuts down after `error`, and returns it instead of any error from the shutdown.
    pub(super) async fn abandon(mut self, error: ClusterError) -> ClusterError {
        let _also = self.shut_down().await;
        error
    }

    /// Shuts down one node.
    pub(super) async fn shut_down_one(&mut self, name: &NodeName) -> Result<(), ClusterError> {
        let sort_key = sort_key(self.node(name)?);
        settle(shut_down(self.0.remove(&sort_key).into_iter().collect()).await)
    }
}

fn settle(problems: Vec<String>) -> Result<(), ClusterError> {
    if problems.is_empty() {
        Ok(())
    } else {
        Err(ClusterError::Left { problems })
    }
}

async fn shut_down(nodes: Vec<Node>) -> Vec<String> {
    let mut goodbyes = JoinSet::new();
    for node in nodes {
        goodbyes.spawn(async move {
            let mut problems = match node.lost() {
                // The guardian of a lost agent already undoes its changes.
                Some(_) => Vec::new(),
                None => match node.goodbye().await {
                    Ok(problems) => problems,
                    Err(error @ NodeError::Lost { .. }) if node.agent_pid().is_none() => {
                        vec![format!(
                            "{error}; the node undoes everything by itself when its lease expires"
                        )]
                    }
                    Err(error) => vec![error.to_string()],
                },
            };
            if timeout(UNDO_TIMEOUT, node.ended()).await.is_err() {
                problems.push(format!(
                    "node {}: still cleaning up after {UNDO_TIMEOUT:?}",
                    node.name()
                ));
            }
            problems
        });
    }
    goodbyes.join_all().await.into_iter().flatten().collect()
}
