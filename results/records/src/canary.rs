use vocab::ids::NodeName;
use vocab::time::TrialTime;

/// A measurement of how responsive a server node's disk and CPU are. Nodes take ten a second in trials with faults.
#[derive(Debug, Clone, PartialEq)]
pub struct CanaryReading {
    /// The time of the reading, since the load started.
    pub at: TrialTime,
    /// The node on which this was measured.
    pub node: NodeName,
    /// How long it took to write and sync one block; `None` if that failed.
    pub flush_ms: Option<f64>,
    /// How long a small piece of work waited for a CPU.
    pub cpu_wait_ms: f64,
}
