//! The evidence of a cell in the form in which `metrics.json` keeps it for later runs.

mod prediction;
mod samples;
pub(crate) mod welch;

use std::fmt::Display;

use records::Ops;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use vocab::ids::{CellId, Phase};

use crate::crashes::Crashes;
use crate::failures::FailureCount;

pub use prediction::tolerated_harm;
pub use samples::MetricSamples;
pub(crate) use samples::stored;

/// The numbers of a cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CellMetrics {
    /// Identifies the cell within its run.
    pub id: CellId,
    /// The system under test.
    pub target: String,
    /// The cell's `cluster`, `target`, `workload`, `phases` and `faults`, or null if they are unknown.
    pub settings: Value,
    /// Whether the number of its trials depended on their results.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sequential: bool,
    /// The cell's crashes. The metrics cover only the trials without a crash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashes: Option<Crashes>,
    /// The values of each metric. The list is empty if no trial is valid.
    pub metrics: Vec<MetricSamples>,
    /// The latencies of each kind of operation in a mixed load. Earlier versions did not store them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by_kind: Vec<MetricSamples>,
    /// The failed requests. Earlier versions did not store them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<FailureSamples>,
}

/// The failed requests of a phase in each valid trial.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FailureSamples {
    /// The phase in which they are counted.
    pub phase: Phase,
    /// The kinds of operation that are included.
    pub op: Ops,
    pub(crate) trials: Vec<FailureCount>,
}

impl CellMetrics {
    pub(crate) fn failures(&self, phase: Phase, ops: Ops) -> &[FailureCount] {
        let counts = self
            .errors
            .iter()
            .find(|counts| (counts.phase, counts.op) == (phase, ops));
        counts.map_or(&[], |counts| &counts.trials)
    }

    /// Counts the requests behind a metric, or behind the smaller side of a ratio. A run that did not store their number is taken
    /// to have enough.
    pub(crate) fn requests(&self, metric: &MetricSamples) -> u64 {
        let count = |phase| match FailureCount::total(self.failures(phase, metric.ops())) {
            FailureCount { requests: 0, .. } => u64::MAX,
            total => total.requests.saturating_sub(total.failed),
        };
        count(metric.phase).min(if metric.relative {
            count(Phase::Baseline)
        } else {
            u64::MAX
        })
    }

    /// Whether a metric rests on too few requests for any bound on it to be decided.
    pub fn lacks_requests(&self, metric: &MetricSamples) -> bool {
        self.requests(metric) < metric.of.min_requests()
    }
}

/// Names a number for people and for `--metric`: `fault.p99`, or `fault.read.p99` for one kind of operation.
pub fn qualified_name(phase: Phase, ops: Ops, name: impl Display) -> String {
    match ops {
        Ops::All => format!("{phase}.{name}"),
        Ops::Only(kind) => format!("{phase}.{kind}.{name}"),
    }
}
