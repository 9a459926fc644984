//! The values of one metric in one cell of a run, as `metrics.json` holds them.

use records::{OpKind, Ops};
use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::qualified_name;
use crate::metric::Metric;
use crate::ratio::typical_value;

/// A metric in each valid trial. `None` is the latency of requests that were not served.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MetricSamples {
    /// The phase in which the metric is measured.
    pub phase: Phase,
    /// The measured metric.
    pub of: Metric,
    /// The kind of operation, unless the values are those of all kinds together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub op: Option<OpKind>,
    /// Whether the values are ratios to the baseline.
    pub relative: bool,
    /// The values from trials without interference.
    pub quiet: Vec<Option<f64>>,
    /// The values from trials that other work disturbed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disturbed: Vec<Option<f64>>,
    /// For each disturbed value, the share of the phase that was disturbed. For a ratio, the baseline's share is
    /// subtracted. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub noise: Vec<f64>,
    /// The factor by which the ratio may be worse than its interval allows, if the samples may have flattered the system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reservation: Option<f64>,
    /// The number of control trials by which all values were divided. Only the recovery of a converted file has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controls: Option<usize>,
}

/// Maps non-finite values to `None`, because JSON cannot represent them.
pub(crate) fn stored(value: f64) -> Option<f64> {
    value.is_finite().then_some(value)
}

fn restored(value: Option<f64>) -> f64 {
    value.unwrap_or(f64::INFINITY)
}

impl MetricSamples {
    /// The name of the metric, such as `fault.p99` or `fault.throughput_ratio`.
    pub fn name(&self) -> String {
        self.name_for(self.ops())
    }

    /// The operations that the values cover.
    pub fn ops(&self) -> Ops {
        self.op.map_or(Ops::All, Ops::Only)
    }

    /// The name that the metric has for these operations.
    pub fn name_for(&self, ops: Ops) -> String {
        let suffix = if self.relative { "_ratio" } else { "" };
        qualified_name(self.phase, ops, format_args!("{}{suffix}", self.of))
    }

    /// The number of trials.
    pub fn count(&self) -> usize {
        self.quiet.len() + self.disturbed.len()
    }

    /// The factor by which the mean is less certain than the values show, because they all share the error of their controls.
    pub(super) fn widening(&self) -> f64 {
        let share = |controls: usize| self.count() as f64 / controls.max(1) as f64;
        (1.0 + self.controls.map_or(0.0, share)).sqrt()
    }

    /// Returns the quiet values, followed by the disturbed ones.
    pub(super) fn values(&self) -> Vec<f64> {
        let all = self.quiet.iter().chain(&self.disturbed);
        all.copied().map(restored).collect()
    }

    /// Counts the trials that had no throughput, or an infinite latency.
    pub fn unserved(&self) -> usize {
        self.values()
            .iter()
            .filter(|value| !value.is_normal())
            .count()
    }

    /// The median of the values.
    pub fn median(&self) -> Option<f64> {
        MedianRange::of(self.values()).map(|range| range.median)
    }

    /// Returns the value to compare, which is the geometric mean of the trials that were served.
    pub fn centre(&self) -> Option<f64> {
        typical_value(&self.of, self.values())
    }
}

#[cfg(test)]
impl MetricSamples {
    /// Creates throughput ratios from quiet trials, and from disturbed trials given as `(value, noise)`.
    pub(super) fn example(quiet: &[f64], disturbed: &[(f64, f64)]) -> MetricSamples {
        MetricSamples {
            phase: Phase::Fault,
            of: Metric::Throughput,
            op: None,
            relative: true,
            quiet: quiet.iter().copied().map(stored).collect(),
            disturbed: disturbed.iter().map(|(value, _)| stored(*value)).collect(),
            noise: disturbed.iter().map(|(_, noise)| *noise).collect(),
            reservation: None,
            controls: None,
        }
    }
}
