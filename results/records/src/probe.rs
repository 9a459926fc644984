use serde::{Deserialize, Serialize};
use vocab::ids::{FaultName, NodeName};
use vocab::time::TrialTime;

use crate::string_enum;

string_enum! {
    /// When a probe was read, relative to its fault.
    pub enum ProbeMoment {
        /// Before the fault.
        Before = "before",
        /// While the fault is active.
        During = "during",
        /// After the fault was cleared.
        After = "after",
    }
}

/// A measurement by a fault's probe, which is the evidence that the fault took effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ProbeReading {
    /// The time of the reading, since the load started.
    pub at: TrialTime,
    /// The fault that the probe checks.
    pub fault: FaultName,
    /// The node on which the probe ran.
    pub node: NodeName,
    /// Before, during or after the fault.
    pub moment: ProbeMoment,
    /// The name of the measured quantity, such as `cpu_share` or `round_trip`.
    pub probe: String,
    /// The measured value, in `unit`.
    pub value: f64,
    /// The unit of the value, such as `%` or `ms`.
    pub unit: String,
}
