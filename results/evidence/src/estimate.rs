//! The absolute values of a cell with their intervals.

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use crate::cell::{CellEvidence, looks};
use crate::comparison::value;
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio};

/// The mean of a metric over the trials of a cell, and its uncertainty.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Estimate {
    /// The geometric mean, in the unit of the metric.
    pub value: f64,
    /// The middle value of all trials.
    pub median: f64,
    /// The 95 % interval of the mean; `None` for a single trial, or if no trial served enough requests to have a value.
    pub interval: Option<(f64, f64)>,
    /// The number of trials.
    pub trials: usize,
    /// The number of those that had no throughput, or an infinite latency.
    pub unserved: usize,
}

impl Estimate {
    fn of(values: &[f64], metric: &Metric, looks: Looks) -> Option<Estimate> {
        let pairs = Vec::from_iter(values.iter().map(|value| [*value, 1.0]));
        let found = Ratio::of_pairs(&pairs, metric, looks)?;
        Some(Estimate {
            value: found.estimate,
            median: MedianRange::of(values.iter().copied())?.median,
            interval: found.interval.filter(|_| found.estimate.is_normal()),
            unserved: found.unserved,
            trials: values.len(),
        })
    }
}

impl CellEvidence {
    /// Returns the absolute value of a metric in a phase. A cell with crashes has none, because its survivors would flatter it.
    pub fn estimate(&self, metric: &Metric, phase: Phase) -> Option<Estimate> {
        let values = self
            .representative_trials()
            .filter_map(|trial| value(trial, phase, metric, Ops::All));
        Estimate::of(&Vec::from_iter(values), metric, looks(&self.trials))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interval(values: &[f64]) -> Option<(f64, f64)> {
        let (low, high) = Estimate::of(values, &Metric::P99, Looks::Once)?.interval?;
        Some((low.round(), high.round()))
    }

    #[test]
    fn few_trials_get_students_interval_of_the_logarithms() {
        // The ends are 200 × exp(± 4.303 × ln 1.1 / √3).
        assert_eq!(interval(&[200.0 / 1.1, 200.0, 220.0]), Some((158.0, 253.0)));
    }

    #[test]
    fn an_interval_ends_near_the_values() {
        assert_eq!(interval(&[100.0, 200.0]), Some((65.0, 310.0)));
    }

    #[test]
    fn one_trial_or_only_outages_give_no_interval() {
        assert_eq!(interval(&[100.0]), None);
        assert_eq!(interval(&[f64::INFINITY; 3]), None);
    }
}
