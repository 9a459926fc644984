use vocab::ids::NodeName;
use vocab::time::TrialTime;

/// A line of `own-metrics.csv`, with a value that a member reported about itself.
#[derive(Debug, Clone, PartialEq)]
pub struct OwnMetric {
    /// The time at which the value was received, since the load started.
    pub at: TrialTime,
    /// The member's node.
    pub node: NodeName,
    /// The metric's name in the experiment.
    pub name: String,
    /// Whether the metric is a monotonic counter, whose rate matters instead of its value.
    pub is_counter: bool,
    /// The sum of the metric's series. For a counter, it is the first sum plus the increase of each series since then.
    pub value: f64,
}
