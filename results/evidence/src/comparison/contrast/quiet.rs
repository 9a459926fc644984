//! The interval of a ratio whose trials were disturbed by other work on the machines.
//!
//! Such work can make trials differ far more than the system does. The quiet seconds show what the system does by itself, so they
//! give the interval, which is then extended to the measured ratio.

use vocab::ids::Phase;

use super::Contrast;
use crate::ratio::{Looks, Ratio, typical_value};
use crate::rule::Rule;
use crate::trial::TrialAnalysis;

impl Contrast<'_> {
    /// Replaces the interval of a ratio with that of the quiet seconds, if most trials have some.
    pub(super) fn allow_for_other_work(&self, ratio: &mut Ratio, looks: Looks) {
        let mut trials = self.cell.valid_trials();
        if !(Rule::QuietSeconds.applies()
            && ratio.estimate.is_normal()
            && trials.any(TrialAnalysis::has_disturbed_seconds))
        {
            return;
        }
        let pairs = Vec::from_iter(
            self.cell
                .valid_trials()
                .filter_map(|trial| self.quiet_pair(trial)),
        );
        let quiet = Ratio::of_pairs(&pairs, self.metric, looks)
            .filter(|quiet| 2 * quiet.count > ratio.count);
        let Some(((low, high), (least, most))) =
            quiet.and_then(|quiet| quiet.interval).zip(ratio.interval)
        else {
            return;
        };
        let (low, high) = (low.min(ratio.estimate), high.max(ratio.estimate));
        // If the whole trials agree more than twice as well, they all met the same disturbance, and the fault may be its cause.
        if high / low < (most / least).powi(2) {
            ratio.interval = Some((low, high));
            let trials = self.cell.valid_trials();
            if 2 * trials
                .filter_map(|trial| self.quiet_value(trial, Phase::Baseline))
                .count()
                > ratio.count
            {
                ratio.doubts.disturbed = None;
            }
        }
    }

    fn quiet_value(&self, trial: &TrialAnalysis, phase: Phase) -> Option<f64> {
        if trial.has_disturbed_seconds() && Rule::QuietSeconds.applies() {
            return trial.in_quiet_seconds(phase, self.ops)?.value(self.metric);
        }
        self.value(trial, phase)
    }

    /// Returns the value of a trial and of its baseline in their quiet seconds.
    pub(super) fn quiet_pair(&self, trial: &TrialAnalysis) -> Option<[f64; 2]> {
        Some([
            self.quiet_value(trial, self.phase)?,
            self.quiet_baseline(trial)?,
        ])
    }

    /// If no second of a trial's baseline was quiet, those of the other trials and the controls stand in for it.
    pub(super) fn quiet_baseline(&self, trial: &TrialAnalysis) -> Option<f64> {
        let of = |trial| {
            let value = self.quiet_value(trial, Phase::Baseline);
            value.filter(|value| value.is_normal() && !self.cell.has_low_baseline(trial))
        };
        let all = || {
            typical_value(
                self.metric,
                self.cell
                    .valid_trials()
                    .chain(&*self.cell.controls)
                    .filter_map(of),
            )
        };
        let usual = || {
            self.usual_baseline
                .get_or_init(all)
                .filter(|_| Rule::StandIn.applies())
        };
        of(trial).or_else(usual)
    }
}
