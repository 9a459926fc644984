use vocab::ids::NodeName;

use crate::agent::wire::NodeEvent;

/// An event together with the node on which it occurred.
#[derive(Debug, Clone)]
pub struct ClusterEvent {
    /// The node on which the event occurred.
    pub node: NodeName,
    /// The event itself.
    pub event: NodeEvent,
}
