//! The values of one metric in one cell of a run, as `metrics.json` holds them.

use records::{OpKind, Ops};
use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::qualified_name;
use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::ratio::{Average, Looks, Pair, Ratio};

/// A metric in each valid trial, or pair of windows. `None` is the latency of requests that were not served.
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
    /// The overall ratio of paired windows. The pairs of one trial share their servers, so they must not be treated as
    /// independent trials.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub windows: Option<WindowsRatio>,
    /// The factor by which the ratio may be worse than its interval allows, if the samples may have flattered the system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reservation: Option<f64>,
    /// The number of control trials by which all values were divided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controls: Option<usize>,
}

/// The overall ratio of all pairs of windows in a cell. `None` stands for infinity.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct WindowsRatio {
    /// The ratio of the value with the fault to the value without it.
    pub ratio: Option<f64>,
    /// The lower end of its 95 % interval; 0 if there is none.
    pub low: Option<f64>,
    /// The upper end; infinite if there is none.
    pub high: Option<f64>,
    /// How many pairs there are.
    pub pairs: usize,
}

impl WindowsRatio {
    pub(crate) fn of(ratio: Ratio) -> WindowsRatio {
        let (low, high) = ratio.interval.unwrap_or((0.0, f64::INFINITY));
        WindowsRatio {
            ratio: stored(ratio.estimate),
            low: stored(low),
            high: stored(high),
            pairs: ratio.count,
        }
    }

    /// The lower end, the ratio, and the upper end.
    pub(super) fn numbers(self) -> [f64; 3] {
        [self.low, self.ratio, self.high].map(restored)
    }
}

/// Maps non-finite values to `None`, because JSON cannot represent them.
pub(crate) fn stored(value: f64) -> Option<f64> {
    value.is_finite().then_some(value)
}

fn restored(value: Option<f64>) -> f64 {
    value.unwrap_or(f64::INFINITY)
}

impl MetricSamples {
    /// Computes the overall ratio from the ratios of single pairs, unless it is already set. This assumes that the
    /// pairs of each of the `trials` are consecutive, and that all trials have about the same number of pairs.
    pub(super) fn join_windows(&mut self, trials: usize) {
        let values = self.values();
        let pair = |(index, value): (usize, &f64)| Pair {
            value: *value,
            reference: 1.0,
            group: (index * trials / values.len()) as u32,
        };
        let pairs: Vec<Pair> = values.iter().enumerate().map(pair).collect();
        let average = if self.of.more_is_better() {
            Average::OfTotals
        } else {
            Average::Geometric
        };
        let joined = Ratio::of_pairs(&pairs, average, Looks::Once);
        self.windows = self.windows.or(joined.map(WindowsRatio::of));
    }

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

    /// The number of trials or pairs of windows.
    pub fn count(&self) -> usize {
        let trials = self.quiet.len() + self.disturbed.len();
        self.windows.map_or(trials, |windows| windows.pairs)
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

    /// The median of the individual values, or the overall ratio for windows that have none.
    pub fn median(&self) -> Option<f64> {
        let median = MedianRange::of(self.values()).map(|range| range.median);
        median.or(self.windows.map(|windows| restored(windows.ratio)))
    }

    /// Returns the value to compare: the overall ratio for windows, and the geometric mean for trials, or their median
    /// if that is undefined.
    pub fn centre(&self) -> Option<f64> {
        let of_windows = self.windows.map(|windows| restored(windows.ratio));
        let geometric = log_moments(&self.values()).map(|(mean, _)| mean.exp());
        of_windows.or(geometric).or_else(|| self.median())
    }
}

/// The mean and the variance of the logarithms; `None` unless there are two values or more, all positive and finite.
pub(super) fn log_moments(values: &[f64]) -> Option<(f64, f64)> {
    let logs: Vec<f64> = values.iter().map(|value| value.ln()).collect();
    moments(&logs).filter(|(mean, _)| mean.is_finite())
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
            windows: None,
            reservation: None,
            controls: None,
        }
    }
}
