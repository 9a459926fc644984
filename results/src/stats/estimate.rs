//! The absolute values of a cell with their intervals, and its ratios to other cells.

use std::collections::BTreeMap;

use vocab::ids::Phase;

use super::ratio::TrialPair;
use super::{CellAnalysis, Looks, MedianRange, Ops, Ratio, TrialAnalysis, looks};
use crate::metric::Metric;

/// Maps the number of each trial to its value and the share of its time that other work disturbed.
pub(crate) type TrialValues = BTreeMap<u32, (f64, f64)>;

/// The median of a metric over the trials of a cell, and its uncertainty.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Estimate {
    /// The median, in the unit of the metric.
    pub median: f64,
    /// The 95 % interval; `None` for a single trial, or if no trial served enough requests to have a value.
    pub interval: Option<(f64, f64)>,
    /// The number of trials.
    pub trials: usize,
}

impl Estimate {
    fn of(values: &[f64], metric: &Metric, looks: Looks) -> Option<Estimate> {
        // The interval of ratios counts an outage as a fixed factor from 1, so the values are scaled to lie around 1.
        let served = values.iter().copied().filter(|value| value.is_normal());
        let interval = MedianRange::of(served).and_then(|typical| {
            let pairs = values.iter().map(|value| TrialPair {
                values: [*value, typical.median],
                noise: [0.0; 2],
            });
            let (low, high) = Ratio::of_shuffled_trials(pairs.map(Some), metric, looks)?.interval?;
            Some((low * typical.median, high * typical.median))
        });
        Some(Estimate {
            median: MedianRange::of(values.iter().copied())?.median,
            interval,
            trials: values.len(),
        })
    }
}

impl Ratio {
    /// Compares the trials that have the same number. They belong to one block, within which the order is random.
    pub(crate) fn by_block(
        values: &TrialValues,
        references: &TrialValues,
        metric: &Metric,
        looks: Looks,
    ) -> Option<Ratio> {
        let pairs = values.iter().filter_map(|(number, value)| {
            let reference = references.get(number)?;
            Some(TrialPair {
                values: [value.0, reference.0],
                noise: [value.1, reference.1],
            })
        });
        Ratio::of_shuffled_trials(pairs.map(Some), metric, looks)
    }
}

impl CellAnalysis {
    /// The valid trials, unless others crashed: the survivors alone would flatter the system.
    pub(crate) fn representative_trials(&self) -> impl Iterator<Item = &TrialAnalysis> {
        let has_crashed = self.crashes().is_some();
        self.valid_trials().filter(move |_| !has_crashed)
    }

    /// Returns the value of a metric in each representative trial.
    pub(crate) fn trial_values(&self, metric: &Metric, phase: Phase) -> TrialValues {
        let values = self.representative_trials().filter_map(|trial| {
            let value = match metric {
                Metric::Trace(label) => *trial.traced_ms.get(label)?,
                _ => metric.of(trial
                    .phase(phase, Ops::All)
                    .filter(|summary| summary.comparable)?)?,
            };
            let noise = trial.interference.noise(phase);
            Some((trial.record.setup.id.number, (value, noise)))
        });
        values.collect()
    }

    /// Returns `None` for a paired fault phase, whose totals mix windows with and without the faults.
    fn unmixed_values(&self, metric: &Metric, phase: Phase) -> Option<TrialValues> {
        let is_mixed = self.windows_in(phase).is_some();
        (!is_mixed).then(|| self.trial_values(metric, phase))
    }

    /// Returns the absolute value of a metric in a phase.
    pub fn estimate(&self, metric: &Metric, phase: Phase) -> Option<Estimate> {
        let values = self.unmixed_values(metric, phase)?;
        let values = Vec::from_iter(values.into_values().map(|(value, _)| value));
        Estimate::of(&values, metric, looks(&self.trials))
    }

    /// Divides a metric by that of `reference` in the same phase. Returns `None` if the reference served too little in
    /// some block, because the other blocks alone would flatter it.
    pub fn ratio_to(
        &self,
        reference: &CellAnalysis,
        metric: &Metric,
        phase: Phase,
    ) -> Option<Ratio> {
        let ratio = Ratio::by_block(
            &self.unmixed_values(metric, phase)?,
            &reference.unmixed_values(metric, phase)?,
            metric,
            looks(self.trials.iter().chain(&reference.trials)),
        )?;
        let requests = [self.phase(phase)?.n, reference.phase(phase)?.n];
        (ratio.not_compared == 0).then_some(ratio.based_on(requests, metric))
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
        // The ends are 200 × exp(± 4.303 × ln 2 / √3).
        assert_eq!(interval(&[100.0, 200.0, 400.0]), Some((36.0, 1119.0)));
    }

    #[test]
    fn six_trials_get_their_range() {
        let values = [30.0, 10.0, 20.0, 60.0, 50.0, 40.0];
        assert_eq!(interval(&values), Some((10.0, 60.0)));
    }

    #[test]
    fn equal_trials_get_the_minimum_width() {
        assert_eq!(interval(&[100.0; 2]), Some((80.0, 125.0)));
    }

    #[test]
    fn one_trial_or_only_outages_give_no_interval() {
        assert_eq!(interval(&[100.0]), None);
        assert_eq!(interval(&[f64::INFINITY; 3]), None);
    }
}
