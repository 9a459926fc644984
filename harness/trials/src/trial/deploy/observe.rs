//! Tells each member's agent who the others are.

use std::collections::BTreeSet;

use clusters::agent::wire::Observe;
use clusters::{Cluster, Node};

use super::{Deployment, Member};

impl Deployment {
    /// Returns the settings for observing the member on `node`, or `None` if it has no member.
    pub(in crate::trial) fn observation_order(
        &self,
        cluster: &Cluster,
        node: &Node,
    ) -> Option<Observe> {
        let member = self
            .members
            .iter()
            .find(|member| member.node().name() == node.name())?;
        let servers = || self.members.iter().map(Member::node);
        let mut seen = BTreeSet::new();
        // On the loopback, all connections come from the same address.
        let mut addresses = servers().chain(cluster.clients()).map(Node::address);
        let are_distinct = addresses.all(|address| !address.is_loopback() && seen.insert(address));
        let others = servers().filter(|other| are_distinct && other.name() != node.name());
        Some(Observe {
            program: member.process.name().to_owned(),
            members: others
                .map(|other| (other.address(), other.name().clone()))
                .collect(),
            clients: cluster.clients().map(Node::address).collect(),
        })
    }
}
