//! The outcome of the test that every follower can still make up a majority.

use serde::{Deserialize, Serialize};
use vocab::ids::NodeName;
use vocab::units::Span;

/// What happened to writes after the load, while the followers were paused in turn.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "kebab-case")]
pub enum QuorumTest {
    /// Each majority served them at the usual speed.
    Served,
    /// One majority did not, although it had before the load.
    Stalled {
        /// The members outside that majority.
        paused: Vec<NodeName>,
        /// The time that it was given.
        waited: Span,
    },
    /// The test could not be completed, or its stall did not repeat.
    Unknown {
        /// What prevented it.
        reason: String,
    },
}
