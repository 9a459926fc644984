use std::net::IpAddr;
use std::time::Duration;

use faults::{FaultScope, FaultType, Site, Topology};
use vocab::ids::{FaultName, NodeName};

use super::node_set::NodeSet;
use super::{Cluster, ClusterMode, Node, NodeKind};
use crate::agent::wire::FaultOrder;

/// The agents that inject faults on the nodes of a cluster. A node that is recreated later is not among them.
#[derive(Clone)]
pub struct InjectionSites {
    nodes: NodeSet,
    mode: ClusterMode,
    topology: Topology,
    is_shared: bool,
}

impl Cluster {
    /// The agents that inject faults on the present nodes.
    pub fn injection_sites(&self) -> InjectionSites {
        InjectionSites {
            nodes: self.node_set.clone(),
            mode: self.mode(),
            topology: self.topology(),
            is_shared: false,
        }
    }
}

impl InjectionSites {
    /// Sets [`faults::Flow::is_shared`] for all orders, which may change their site.
    #[must_use]
    pub fn sharing_packets(self, is_shared: bool) -> InjectionSites {
        InjectionSites { is_shared, ..self }
    }

    /// The servers, in the order of their numbers.
    pub fn servers(&self) -> impl Iterator<Item = &Node> {
        self.nodes.of(NodeKind::Server)
    }

    /// The node whose agent carries out a fault on `victim`, and the order for that agent.
    ///
    /// # Errors
    /// Fails if there is no such node, if no agent can inject the fault, or if the agent is lost.
    pub async fn order(
        &self,
        fault: &FaultName,
        kind: &FaultType,
        place: &FaultScope,
        victim: &NodeName,
    ) -> Result<(Node, FaultOrder), String> {
        let node = self.node(victim)?;
        let facts = node
            .cached_facts()
            .await
            .map_err(|error| error.to_string())?;
        let facts = self.mode.restrict(facts);
        let site = match kind.site(&faults::usable(&facts, self.is_shared), self.topology) {
            Site::Node => node,
            Site::Hub => self
                .nodes
                .of(NodeKind::Hub)
                .next()
                .ok_or("this cluster has no hub (the router of a local cluster) in which to inject the fault")?,
        };
        let address = |name: &NodeName| Some(self.node(name).ok()?.address());
        let clients: Vec<IpAddr> = self.nodes.of(NodeKind::Client).map(Node::address).collect();
        let mut flow = place
            .flow(address, &clients)
            .map_err(|error| error.to_string())?;
        flow.is_shared = self.is_shared;
        let order = FaultOrder {
            fault: fault.clone(),
            kind: kind.clone(),
            victim: victim.clone(),
            address: node.address(),
            flow,
        };
        Ok((site.clone(), order))
    }

    /// The time that a message takes to the nearest node: half of its shortest round trip. It is zero on a local cluster.
    pub fn transit_time(&self) -> Duration {
        let times = self.nodes().map(|node| node.clock().error());
        times.min().unwrap_or_default()
    }

    /// All nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.all()
    }

    /// Looks up a node by name.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub fn node(&self, name: &NodeName) -> Result<&Node, String> {
        self.nodes.node(name).map_err(|error| error.to_string())
    }
}
