//! What a ratio might become if the faults lasted longer.

use records::Ops;
use vocab::ids::Phase;
use vocab::units::Span;

use super::{Contrast, slots};
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio};
use crate::scale::NEGLIGIBLE_FACTOR;
use crate::timeline::{TimeSlot, seconds, served, typical};
use crate::trial::TrialAnalysis;

/// One trial is a poor measure of harm that the others have not shown, so that harm counts by this share more.
const LATE_HARM_EXCESS: f64 = 0.25;

impl Contrast<'_> {
    /// A system that is still improving as the controls end may go on improving in a trial that is longer than they are.
    pub(super) fn further_drift(&self, trial: &TrialAnalysis) -> f64 {
        let length = |trial: &TrialAnalysis| {
            [Phase::Baseline, Phase::Fault]
                .map(|phase| seconds(&slots(trial, phase, Ops::All)))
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
        let longer = self
            .cell
            .valid_trials()
            .filter(|trial| trial.plain_length() > self.length());
        let longer = longer.filter_map(value).map(|own| {
            let beyond = own * (own / ratio.estimate).powf(LATE_HARM_EXCESS);
            (own.min(beyond), own.max(beyond))
        });
        let ranges = further.into_iter().chain(longer);
        let (low, high) = ranges.reduce(|all, one| (all.0.min(one.0), all.1.max(one.1)))?;
        // A longer fault that hurts less cannot excuse the shorter ones.
        let worst = self
            .metric
            .worse(self.metric.worse(low, high), ratio.estimate);
        Some((worst.min(ratio.estimate), worst.max(ratio.estimate)))
    }

    /// The length of the shortest fault that counts.
    pub(super) fn length(&self) -> Option<Span> {
        self.cell
            .valid_trials()
            .filter_map(TrialAnalysis::plain_length)
            .min()
    }

    /// Returns the factor by which the last third of the faults was worse than their whole time.
    fn growth<'t>(&self, trials: impl Iterator<Item = &'t TrialAnalysis>) -> Option<Ratio> {
        if self.metric.is_always_absolute() {
            return None;
        }
        let level = |slots: &[&TimeSlot]| match self.metric {
            Metric::Throughput => Some(served(slots) / seconds(slots)),
            latency => typical(slots, latency),
        };
        let growth = trials.filter_map(|trial| {
            let all = slots(trial, Phase::Fault, self.ops);
            let end = &all[all.len() * 2 / 3..];
            let growth = level(end)? / (level(&all)? * self.conversion(&all, end));
            Some(self.metric.harm(growth)).filter(|growth| !growth.is_nan())
        });
        Ratio::of_ratios(&Vec::from_iter(growth), &[], Looks::Once)
    }
}
