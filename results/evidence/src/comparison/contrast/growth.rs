//! What a ratio might become if the faults lasted longer.

use std::ops::Range;

use vocab::ids::Phase;
use vocab::units::Span;

use super::Contrast;
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio, SINGLE_TRIAL_ERROR_FACTOR};
use crate::scale::{NEGLIGIBLE_FACTOR, NOTICEABLE_SPEED};
use crate::timeline::{TimeSlot, seconds, served, typical};
use crate::trial::TrialAnalysis;

impl Contrast<'_> {
    /// A system that is still improving as the controls end may go on improving in a trial that is longer than they are.
    pub(super) fn further_drift(&self, trial: &TrialAnalysis) -> f64 {
        let length = |trial: &TrialAnalysis| {
            [Phase::Baseline, Phase::Fault]
                .map(|phase| seconds(&trial.timeline.total.during(phase)))
                .iter()
                .sum::<f64>()
        };
        let at_end = self
            .growth(self.cell.controls.iter())
            .map_or(1.0, |growth| growth.estimate);
        let improves = self.metric.harm(self.drift()) * NEGLIGIBLE_FACTOR.powi(2) < 1.0
            && at_end * NEGLIGIBLE_FACTOR.sqrt() < 1.0;
        let control = self.cell.controls.first().filter(|_| improves);
        control.map_or(1.0, |control| {
            self.drift().powf(length(trial) / length(control) - 1.0)
        })
    }

    /// Returns the range in which a ratio might lie if the faults lasted longer. `value` gives the ratio of a single trial.
    pub(crate) fn if_harm_grows(
        &self,
        ratio: &Ratio,
        value: impl Fn(&TrialAnalysis) -> Option<f64>,
    ) -> Option<(f64, f64)> {
        let design = self.cell.trials.first()?.record.setup.design.as_ref()?;
        if self.phase != Phase::Fault || !design.may_lengthen {
            return None;
        }
        let growth = self.growth(self.cell.valid_trials()).filter(|growth| {
            growth.estimate > NEGLIGIBLE_FACTOR && growth.interval.is_some_and(|(low, _)| low > 1.0)
        });
        let further =
            growth.and_then(|growth| ratio.worsened(growth.estimate.powi(2), self.metric));
        let shortest = self.cell.shortest_fault()?;
        let longer = self.cell.valid_trials();
        let longer = longer.filter(|trial| trial.plain_length() > Some(shortest));
        // A longer fault that hurts less cannot excuse the shorter ones.
        let longer = longer.map(|trial| {
            let own = value(trial).unwrap_or(ratio.estimate);
            self.metric.worse(own, ratio.estimate)
                * self.metric.harm(self.late_harm(trial, shortest))
        });
        let worst = further
            .map(|(low, high)| self.metric.worse(low, high))
            .into_iter()
            .chain(longer)
            .chain(self.unrepeated_harm(shortest))
            .reduce(|first, second| self.metric.worse(first, second))?;
        Some((worst.min(ratio.estimate), worst.max(ratio.estimate)))
    }

    /// Returns the ratio at the end of a shorter fault that no longer counts, if it was far worse than any second of those that do.
    /// Such harm may have lasted, and may hit only some starts.
    fn unrepeated_harm(&self, shortest: Span) -> Option<f64> {
        let harm = |trial, slots: &[&TimeSlot]| {
            Some(
                self.metric
                    .harm(self.change(&self.slots(trial, Phase::Baseline), slots)?),
            )
        };
        let replaced = self.cell.trials.iter().filter(|trial| {
            trial.is_valid() && trial.plain_length().is_some_and(|length| length < shortest)
        });
        let at_end = replaced.filter_map(|trial| harm(trial, &self.thirds(trial, 2..3)));
        let worst = at_end.reduce(f64::max)?;
        let is_repeated = self.cell.valid_trials().any(|trial| {
            let slots = self.slots(trial, Phase::Fault);
            let mut harms = slots.chunks(1).filter_map(|slot| harm(trial, slot));
            harms.any(|harm| harm * SINGLE_TRIAL_ERROR_FACTOR >= worst)
        });
        (!is_repeated).then(|| self.metric.harm(worst))
    }

    /// Returns the factor by which a trial got worse while its fault lasted, if that is noticeable. One trial is a poor measure
    /// of harm that the `shorter` faults have not shown, so this counts on top of its ratio. It is infinite after an outage that
    /// they were too short to meet, and if other work has hidden the end of the fault.
    fn late_harm(&self, trial: &TrialAnalysis, shorter: Span) -> f64 {
        let slots = trial.timeline.total.during(Phase::Fault);
        let later = slots.first().zip(slots.last());
        let later =
            later.map(|(first, last)| first.start.plus(shorter).min(last.end())..last.end());
        let was_down =
            later.is_some_and(|later| trial.timeline.down().range(later).next().is_some());
        if was_down || (self.is_quiet && self.thirds(trial, 2..3).is_empty()) {
            return f64::INFINITY;
        }
        let change = self.worsening(trial, 0..1);
        change
            .filter(|change| change * NOTICEABLE_SPEED > 1.0)
            .unwrap_or(1.0)
    }

    /// Returns the factor by which the last third of the faults was worse than their whole time.
    fn growth<'t>(&self, trials: impl Iterator<Item = &'t TrialAnalysis>) -> Option<Ratio> {
        let growth = trials.filter_map(|trial| self.worsening(trial, 0..3));
        Ratio::of_ratios(&Vec::from_iter(growth), &[], Looks::Once)
    }

    /// Returns the factor by which the last third of a fault was worse than some of its `thirds`.
    fn worsening(&self, trial: &TrialAnalysis, thirds: Range<usize>) -> Option<f64> {
        let [from, to] = [thirds, 2..3].map(|thirds| self.thirds(trial, thirds));
        Some(self.metric.harm(self.change(&from, &to)?))
    }

    /// Returns the ratio of the metric in some slots to that in earlier ones.
    fn change(&self, from: &[&TimeSlot], to: &[&TimeSlot]) -> Option<f64> {
        let level = |slots: &[&TimeSlot]| match self.metric {
            _ if self.metric.is_always_absolute() => None,
            Metric::Throughput => Some(served(slots) / seconds(slots)),
            latency => typical(slots, latency),
        };
        let change = level(to)? / (level(from)? * self.conversion(from, to));
        Some(change).filter(|change| !change.is_nan())
    }

    /// Returns the slots that count in some thirds of a fault.
    fn thirds<'t>(&self, trial: &'t TrialAnalysis, thirds: Range<usize>) -> Vec<&'t TimeSlot> {
        let series = trial.timeline.of(self.ops);
        let all = series.map_or_else(Vec::new, |series| series.during(Phase::Fault));
        let part = all[all.len() * thirds.start / 3..all.len() * thirds.end / 3].iter();
        part.copied()
            .filter(|slot| self.counts(trial, slot))
            .collect()
    }
}
