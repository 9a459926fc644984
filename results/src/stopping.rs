//! The rules that decide when an experiment has measured enough.

mod blocks;
mod goal;

pub use records::{Goal, StoppingRule};

pub use self::blocks::Blocks;
pub(crate) use self::blocks::{are_twins, took};
pub(crate) use self::goal::{effort_to_decide, is_precise_enough, more_time};
use crate::stats::Ratio;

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
