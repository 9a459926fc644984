use vocab::ids::NodeName;
use vocab::time::TrialTime;

/// A number that a member reported of itself: a line of `own-metrics.csv`.
#[derive(Debug, Clone, PartialEq)]
pub struct OwnMetric {
    /// When the answer came, since load started.
    pub at: TrialTime,
    /// The member's node.
    pub node: NodeName,
    /// Its name in the experiment.
    pub name: String,
    /// Whether it only rises, so that its rise per second is what matters.
    pub is_counter: bool,
    /// The sum of its series. For a counter, it is the first sum plus the increase of each series since then.
    pub value: f64,
}
