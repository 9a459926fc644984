mod correction;
mod few;
mod looks;
mod mean;
mod noise;
mod quotient;
pub mod student;
mod tail;
mod trials;

use crate::metric::Metric;

pub use looks::Looks;
pub use mean::typical_value;
pub(crate) use noise::{MIN_REPORTED_SHARE, heavier_by, max_noise_harm};
pub(crate) use {
    few::{limited, reach},
    mean::{Mean, quotient},
    trials::{SINGLE_TRIAL_ERROR_FACTOR, TrialPair},
};

/// A measured ratio, such as that of a phase to its baseline, and its uncertainty.
///
/// `docs/method/statistics.md` explains the methods.
/// An absolute value is treated as the ratio to one unit of its metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Ratio {
    /// The quotient of the two `values`. It is zero or infinite if most trials were not served.
    pub estimate: f64,
    /// The mean of the trials' values, and that of their references.
    pub values: [f64; 2],
    /// The 95 % interval; `None` for a single value.
    pub interval: Option<(f64, f64)>,
    /// The smallest and the largest of the ratios.
    pub range: (f64, f64),
    /// How many trials or pairs were compared.
    pub count: usize,
    /// The number of trials or pairs that could not be compared, because their baseline served too few requests or
    /// their faults were not active.
    pub not_compared: usize,
    /// The number of compared trials that had no throughput, or an infinite latency.
    pub unserved: usize,
    /// The number of trials that are left out, because their baselines were far below those of the others.
    pub low_baselines: usize,
    /// What the checks of a verdict need to know besides the interval.
    pub doubts: Doubts,
    /// For a high percentile, the numbers of requests behind the value and behind its reference, and the number that each needs.
    pub tail_requests: Option<([u64; 2], u64)>,
}

/// The ranges in which a ratio might lie if the trials behind it were misleading. Each is set only if there is a sign of that.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Doubts {
    /// Other work on the machines was clearly heavier on one side.
    pub disturbed: Option<(f64, f64)>,
    /// The baselines dipped or were still rising.
    pub unsteady_baseline: Option<(f64, f64)>,
    /// The control trials changed without any fault.
    pub drift: Option<(f64, f64)>,
    /// Some trials were not served, and are missing from the means.
    pub unserved: Option<(f64, f64)>,
    /// A trial with a longer fault was worse.
    pub growing_harm: Option<(f64, f64)>,
    /// Requests waited for a free client, which is no fault of the system.
    pub few_clients: Option<(f64, f64)>,
    /// A fault took almost nothing from its member, so one that does may do any harm.
    pub mild_fault: Option<(f64, f64)>,
}

impl Ratio {
    /// A ratio that was measured once, and therefore has no interval.
    pub fn single(estimate: f64) -> Ratio {
        Ratio {
            estimate,
            interval: None,
            range: (estimate, estimate),
            count: 1,
            not_compared: 0,
            values: [estimate, 1.0],
            unserved: 0,
            low_baselines: 0,
            doubts: Doubts::default(),
            tail_requests: None,
        }
    }

    /// Returns the worse end of the interval.
    pub(crate) fn worse_end(&self, metric: &Metric) -> Option<f64> {
        self.interval.map(|(low, high)| metric.worse(low, high))
    }

    /// Returns the interval, with its worse end moved by the factor `harm`.
    pub(crate) fn worsened(&self, harm: f64, metric: &Metric) -> Option<(f64, f64)> {
        let (end, (low, high)) = (self.worse_end(metric)? * metric.harm(harm), self.interval?);
        Some((low.min(end), high.max(end)))
    }

    /// Says which trials are missing from the means, as in `1 of 5 trials not served`.
    pub fn left_out(&self) -> Option<String> {
        let all = self.count + self.not_compared + self.low_baselines;
        // If no trial was served, the value says so itself.
        let unserved = if self.unserved < all {
            self.unserved
        } else {
            0
        };
        let counts = [
            (unserved, "not served"),
            (self.not_compared, "not compared"),
            (self.low_baselines, "left out for a low baseline"),
        ];
        let parts = counts.iter().filter(|(count, _)| *count > 0);
        let parts =
            Vec::from_iter(parts.map(|(count, why)| format!("{count} of {all} trials {why}")));
        (!parts.is_empty()).then(|| parts.join(", "))
    }

    /// Returns [`Ratio::left_out`] in parentheses with a leading space, or an empty string.
    pub fn left_out_suffix(&self) -> String {
        self.left_out()
            .map_or_else(String::new, |trials| format!(" ({trials})"))
    }

    /// Extends the interval to include `value`.
    pub(crate) fn include(&mut self, value: f64) {
        if let Some((low, high)) = &mut self.interval {
            (*low, *high) = (low.min(value), high.max(value));
        }
    }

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

    /// Formats an absolute value of a metric and its interval: `1.20 % [0.800 %, 1.70 %]`.
    pub fn show_as(self, metric: &Metric) -> String {
        let end = |value: f64| {
            if value.is_finite() || *metric == Metric::Errors {
                metric.show(value)
            } else {
                "∞".to_owned()
            }
        };
        let value = metric.show(self.estimate);
        match self
            .interval
            .filter(|(low, high)| *high > 0.0 && low.is_finite())
        {
            Some((low, f64::INFINITY)) if low == self.estimate => format!("at least {value}"),
            Some((low, high)) => format!("{value} [{}, {}]", end(low), end(high)),
            None => value,
        }
    }

    /// Formats the ratio with this many decimals, and its interval: `0.95x [0.93, 0.97]`.
    pub fn show(self, decimals: usize) -> String {
        let number = |value: f64| {
            if value < 1e6 {
                format!("{value:.decimals$}")
            } else {
                "∞".to_owned()
            }
        };
        let spread = self.interval.map_or_else(String::new, |(low, high)| {
            format!(" [{}, {}]", number(low), number(high))
        });
        match self.estimate.is_finite() {
            true => format!("{}x{spread}", number(self.estimate)),
            false if self.range.0.is_finite() => format!("not served{spread}"),
            false => "not served".to_owned(),
        }
    }
}
