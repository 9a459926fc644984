//! Lets only the nodes reach the programs that depbench starts on other machines.

use std::collections::BTreeSet;

use futures_util::future::{join_all, try_join_all};
use vocab::terminal::escape_control;

use super::Ssh;
use crate::cluster::node_set::NodeSet;
use crate::cluster::spec::Admit;
use crate::cluster::{ClusterError, Node, NodeError, NodeKind};

impl Ssh {
    /// Asks the nodes for the addresses from which they send to each other, and admits only those on all of them.
    pub(super) async fn admit_each_other(&mut self, nodes: &NodeSet) -> Result<(), ClusterError> {
        let addresses = BTreeSet::from_iter(nodes.all().map(Node::address));
        let sources = nodes.all().map(|node| node.sources(addresses.clone()));
        let sources = try_join_all(sources).await?.into_iter().flatten();
        self.admitted = sources
            .chain(addresses)
            .map(|ip| ip.to_canonical())
            .collect();
        self.protect(nodes).await
    }

    /// Starts the firewalls of these nodes, and refuses servers that other machines could reach.
    pub(super) async fn protect(&mut self, nodes: &NodeSet) -> Result<(), ClusterError> {
        let is_private = |node: &&Node| self.given[node.name()].admit == Admit::Nodes;
        let nodes = Vec::from_iter(nodes.all().filter(is_private));
        let started = nodes
            .iter()
            .map(|node| node.admit_only(self.admitted.clone()));
        let mut open = Vec::new();
        for (node, started) in nodes.iter().zip(join_all(started).await) {
            let (name, address) = (node.name(), node.address());
            match started {
                Ok(()) => {}
                Err(NodeError::Refused { .. }) if node.kind() != NodeKind::Server => {}
                Err(NodeError::Refused { .. }) if address.is_loopback() => {
                    self.needing_loopback.insert(name.clone());
                }
                Err(NodeError::Refused { reason, .. }) => {
                    open.push(format!(
                        "\n  {name} at {address}: {}",
                        escape_control(&reason)
                    ));
                }
                Err(lost) => return Err(lost.into()),
            }
        }
        if open.is_empty() {
            return Ok(());
        }
        Err(ClusterError::Impossible(format!(
            "depbench cannot keep other machines away from these servers:{}\n\
             if you trust everybody who can reach them, write `admit: anyone` in the cluster's `login`",
            open.concat()
        )))
    }
}
