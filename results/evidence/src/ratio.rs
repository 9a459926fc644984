mod correction;
mod few;
mod looks;
mod noise;
mod pairs;
mod reservation;
pub mod student;
mod tail;
mod trials;

use crate::metric::Metric;

pub use looks::Looks;
pub(crate) use noise::{MIN_REPORTED_SHARE, heavier_by, max_noise_harm};
pub(crate) use pairs::{Average, Pair};
pub use reservation::{Reservation, Weakness};

pub(crate) use {
    few::{allowance, widen_for_small_sample},
    trials::{TrialPair, rank},
};

/// A measured ratio, such as that of a phase to its baseline, and its uncertainty.
///
/// `docs/method/statistics.md` explains the methods.
/// An absolute value is treated as the ratio to one unit of its metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Ratio {
    /// The median ratio of trials, or the ratio of the pooled requests of windows. A latency ratio is infinite if too
    /// many requests were not served.
    pub estimate: f64,
    /// The 95 % interval; `None` for a single value.
    pub interval: Option<(f64, f64)>,
    /// The smallest and the largest of the ratios.
    pub range: (f64, f64),
    /// How many trials or pairs were compared.
    pub count: usize,
    /// The number of trials or pairs that could not be compared, because their baseline served too few requests or
    /// their faults were not active.
    pub not_compared: usize,
    /// The range in which the ratio might lie without interference, if that was clearly heavier on one side. A verdict
    /// must hold for this range too.
    pub unbiased: Option<(f64, f64)>,
    /// A worse ratio that the interval excludes, but that the evidence is too weak to rule out.
    pub reservation: Option<Reservation>,
    /// For a high percentile, the numbers of requests behind the value and behind its reference, and the number that each needs.
    pub tail_requests: Option<([u64; 2], u64)>,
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
            unbiased: None,
            reservation: None,
            tail_requests: None,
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
