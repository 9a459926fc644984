use vocab::ids::{FaultName, NodeName};
use vocab::time::Monotonic;

use crate::agent::wire::{ProcessExit, ProcessNumber, Sample};

/// An event together with the node on which it occurred.
#[derive(Debug, Clone)]
pub struct ClusterEvent {
    /// The node on which the event occurred.
    pub node: NodeName,
    /// The event itself.
    pub event: NodeEvent,
}

/// An event on a node.
#[derive(Debug, Clone)]
pub enum NodeEvent {
    /// A process has ended.
    Exited {
        /// The process that exited.
        process: ProcessNumber,
        /// The time and the cause of the exit.
        exit: ProcessExit,
    },
    /// The node's usage, once per interval.
    Sample(Box<Sample>),
    /// The agent cleared a fault itself, because its lease expired.
    FaultCleared {
        /// The name under which the fault was injected.
        fault: FaultName,
        /// The node that was slow.
        victim: NodeName,
        /// The time of the clearing, on the node's clock.
        at: Monotonic,
        /// The error if the fault could not be undone.
        problem: Option<String>,
    },
    /// The agent exited or stopped responding. The node's processes are gone, its changes are being undone, and any
    /// measurement in progress is invalid.
    AgentLost {
        /// Why the agent was lost, as far as that is known.
        reason: String,
    },
}
