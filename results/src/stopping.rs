//! The rules that decide when an experiment has measured enough.

mod blocks;
mod goal;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::{Share, Span};

pub use self::blocks::Blocks;
pub(crate) use self::blocks::{are_twins, took};
pub(crate) use self::goal::{effort_to_decide, more_time};
use crate::stats::Ratio;

/// Measures each cell until the result is decided or precise enough, instead of for a fixed time. With `phases.paired` it adds
/// pairs of windows, and otherwise trials.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StoppingRule {
    /// The condition on which the measurement stops.
    pub until: Goal,
    /// The time limit for each cell.
    #[serde(default = "longest")]
    pub longest: Span,
    /// The approximate time limit for all cells together. Cells that finish early leave their time to the others.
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
    /// Stops when all expectations hold or one is violated.
    Decided,
    /// Stops when every comparison in the figures' claims is decided, even if one of them has already failed.
    Claims,
    /// Stops when the 95 % interval of the throughput ratio extends no further than this to either side: `5%` is 0.95 to 1.05
    /// around 1, and 0.15 to 0.25 around 0.2.
    Precision(Share),
}

impl Ratio {
    /// Returns the larger distance from the estimate to an end of the interval.
    pub fn precision(&self) -> Option<f64> {
        let (low, high) = self.interval?;
        Some((high - self.estimate).max(self.estimate - low))
    }

    /// Estimates the factor by which the number of values must grow for the interval to reach `precision`.
    pub fn effort_for_precision(&self, precision: f64) -> Option<f64> {
        Some((self.precision()? / precision).powi(2)).filter(|effort| effort.is_finite())
    }

    /// Estimates the factor by which the number of values must grow for the interval to exclude `bound`, if the
    /// estimate stays the same.
    pub fn effort_to_decide(&self, bound: f64) -> Option<f64> {
        let (low, high) = self.interval?;
        let end = if bound < self.estimate { low } else { high };
        let effort = ((end / self.estimate).ln() / (bound / self.estimate).ln()).powi(2);
        effort.is_finite().then_some(effort)
    }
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
