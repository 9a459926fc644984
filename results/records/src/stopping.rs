//! The rule by which a cell was measured.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::{Share, Span};

/// Measures each cell until the result is decided or precise enough, instead of for a fixed time. It adds trials, and control
/// trials without a fault among them.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StoppingRule {
    /// The condition on which the measurement stops.
    pub until: Goal,
    /// The time limit for each cell, including its share of the control trials. The two sides of `compare` share one limit.
    /// A cell also stops after three invalid trials in a row.
    #[serde(default = "longest")]
    pub longest: Span,
    /// The approximate time limit for all cells together. Cells that finish early leave their time to the others. The planned
    /// trials always run, and a cell gets at least three trials.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total: Option<Span>,
}

fn longest() -> Span {
    Span::seconds(180)
}

/// The condition on which the measurement stops.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum Goal {
    /// Stops when all expectations hold or one is violated, and `compare`, if present, has a verdict.
    Decided,
    /// Stops when every comparison in the figures' claims is decided, even if one of them has already failed.
    Claims,
    /// Stops when the 95 % interval of the throughput ratio extends no further than this to either side: `5%` is 0.95 to 1.05
    /// around 1, and 0.15 to 0.25 around 0.2.
    Precision(Share),
}

impl Validate for StoppingRule {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.until == Goal::Precision(Share::NONE) {
            problems.add_with_help(
                at.key("until").key("precision"),
                "no measurement reaches a precision of 0%",
                "write `precision: 5%`",
            );
        }
        if self.longest < Span::seconds(1) {
            problems.add_with_help(
                at.key("longest"),
                format!("{} is too short to measure anything", self.longest),
                "write `longest: 3m`",
            );
        }
    }
}
