//! What trials with a longer fault show about a ratio.

use std::ops::Range;

use vocab::ids::Phase;
use vocab::units::Span;

use super::Contrast;
use crate::metric::Metric;
use crate::ratio::{Ratio, SINGLE_TRIAL_ERROR_FACTOR};
use crate::rule::Rule;
use crate::scale::NOTICEABLE_SPEED;
use crate::timeline::{TimeSlot, seconds, served, typical};
use crate::trial::TrialAnalysis;

impl Contrast<'_> {
    /// Returns the range from a ratio to that of a trial whose fault had another length. `value` gives the ratio of a single trial.
    pub(crate) fn if_fault_lasts(
        &self,
        ratio: &Ratio,
        value: impl Fn(&TrialAnalysis) -> Option<f64>,
    ) -> Option<(f64, f64)> {
        let shortest = self
            .cell
            .shortest_fault()
            .filter(|_| self.phase == Phase::Fault)?;
        let mut trials = self.cell.valid_trials();
        let worst = match trials.find(|trial| trial.planned_fault_length() > Some(shortest)) {
            Some(longer) => self.of_longer(longer, shortest, ratio, value),
            None => self
                .unrepeated_harm(shortest)
                .filter(|_| Rule::UnrepeatedHarm.applies())?,
        };
        Some((worst.min(ratio.estimate), worst.max(ratio.estimate)))
    }

    fn of_longer(
        &self,
        longer: &TrialAnalysis,
        shortest: Span,
        ratio: &Ratio,
        value: impl Fn(&TrialAnalysis) -> Option<f64>,
    ) -> f64 {
        // A longer fault that hurts less cannot excuse the shorter ones.
        let own = self
            .metric
            .worse(value(longer).unwrap_or(ratio.estimate), ratio.estimate);
        // One trial is a poor measure of harm that the shorter faults have not shown, so its growth counts on top.
        let growth = self.harm_between(
            &self.thirds(longer, Phase::Fault, 0..1),
            &self.thirds(longer, Phase::Fault, 2..3),
        );
        let growth =
            growth.filter(|growth| growth * NOTICEABLE_SPEED > 1.0 && Rule::LateHarm.applies());
        if has_outage_after(longer, shortest) && Rule::LateOutage.applies() {
            self.metric.worse(0.0, f64::INFINITY)
        } else {
            own * self.metric.harm(growth.unwrap_or(1.0))
        }
    }

    /// Returns the ratio at the end of a shorter fault that no longer counts, if it was far worse than any second of those that do.
    /// Such harm may have lasted, and may hit only some starts.
    fn unrepeated_harm(&self, shortest: Span) -> Option<f64> {
        let harm = |trial, slots: &[&TimeSlot]| {
            self.harm_between(&self.thirds(trial, Phase::Baseline, 0..3), slots)
        };
        let replaced = self.cell.trials.iter().filter(|trial| {
            trial.is_valid()
                && trial
                    .planned_fault_length()
                    .is_some_and(|length| length < shortest)
        });
        let at_end =
            replaced.filter_map(|trial| harm(trial, &self.thirds(trial, Phase::Fault, 2..3)));
        let worst = at_end.reduce(f64::max)?;
        let is_repeated = self.cell.valid_trials().any(|trial| {
            let slots = self.thirds(trial, Phase::Fault, 0..3);
            let mut harms = slots.chunks(1).filter_map(|slot| harm(trial, slot));
            harms.any(|harm| harm * SINGLE_TRIAL_ERROR_FACTOR >= worst)
        });
        (!is_repeated).then(|| self.metric.harm(worst))
    }

    /// Returns the factor by which some slots were worse than earlier ones. The tail of a second is too noisy, because a few
    /// retransmissions decide it, so the median stands for every latency.
    fn harm_between(&self, from: &[&TimeSlot], to: &[&TimeSlot]) -> Option<f64> {
        let level = |slots: &[&TimeSlot]| match self.metric {
            _ if self.metric.is_always_absolute() => None,
            Metric::Throughput => Some(served(slots) / seconds(slots)),
            _ => typical(slots, &Metric::P50),
        };
        let change = level(to)? / level(from)?;
        Some(self.metric.harm(change)).filter(|change| !change.is_nan())
    }

    /// Returns the quiet slots that count in some thirds of a phase.
    fn thirds<'t>(
        &self,
        trial: &'t TrialAnalysis,
        phase: Phase,
        thirds: Range<usize>,
    ) -> Vec<&'t TimeSlot> {
        let series = trial.timeline.of(self.ops);
        let all = series.map_or_else(Vec::new, |series| series.during(phase));
        let part = all[all.len() * thirds.start / 3..all.len() * thirds.end / 3].iter();
        part.copied()
            .filter(|slot| slot.left_out.is_none())
            .collect()
    }
}

fn has_outage_after(trial: &TrialAnalysis, time: Span) -> bool {
    let (slots, down) = (
        trial.timeline.total.during(Phase::Fault),
        trial.timeline.down(),
    );
    let mut later = slots
        .iter()
        .filter(|slot| slot.start >= slots[0].start.plus(time));
    later.any(|slot| down.contains(&slot.start))
}
