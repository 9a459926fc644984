//! What a trial is compared with: its own baseline, or the geometric mean of that and the median baseline of all trials.
//!
//! A short baseline is noisy, and dividing by it adds all of its noise to the ratio. The median of all baselines has little
//! noise, but ignores how one start differs from the next. It is therefore used only if the trials show that much of a baseline's
//! deviation does not carry over into the later phase. The controls get the same reference, so an error of the median cancels.
//!
//! Trials differ in the nodes whose gauges count, so the gauge converts a baseline only within its own trial.

use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::Contrast;
use crate::regression::slope_within;
use crate::rule::Rule;
use crate::trial::TrialAnalysis;

/// If less than this share of a baseline's deviation carries over, dividing by half of it is more precise than by all of it.
const MAX_CARRIED_OVER: f64 = 0.75;

/// The median of the baselines.
#[derive(Debug, Clone, Copy)]
pub(super) struct CommonBaseline {
    value: f64,
    /// Whether it counts in every trial, and not only in those that lack a baseline of their own.
    is_pooled: bool,
}

impl Contrast<'_> {
    /// Returns `None` without controls, because nothing would then allow for the error of the median.
    pub(super) fn common_baseline(&self) -> Option<CommonBaseline> {
        let (trials, controls) = (self.cell.valid_trials(), self.cell.controls.iter());
        let groups = [Vec::from_iter(trials), Vec::from_iter(controls)];
        groups[1].first()?;
        let baselines = groups
            .iter()
            .flatten()
            .filter_map(|trial| self.value(trial, Phase::Baseline));
        let value = MedianRange::of(baselines.filter(|value| value.is_normal()))?.median;
        // A ratio to the own baseline falls as that baseline rises, by the part of it that does not carry over.
        let point = |trial: &&TrialAnalysis| {
            let baseline = self.value(trial, Phase::Baseline)?;
            let ratio = self.value(trial, self.phase)? / (baseline * self.to_phase(trial));
            Some([baseline, ratio].map(f64::ln))
        };
        let points = groups
            .iter()
            .map(|trials| trials.iter().filter_map(point).collect());
        Some(CommonBaseline {
            value,
            is_pooled: Rule::CommonBaseline.applies()
                && groups[1].len() > 1
                && 1.0 + slope_within(points) < MAX_CARRIED_OVER,
        })
    }

    /// Returns the reference of a trial at the speed of its compared phase. If nothing is left of its own baseline, the common
    /// one stands in for it.
    pub(super) fn reference(&self, trial: &TrialAnalysis) -> Option<f64> {
        if self.lacks(trial, Phase::Baseline) {
            return Some(self.common.filter(|_| Rule::StandIn.applies())?.value);
        }
        let own = self.value(trial, Phase::Baseline)?;
        let pooled = self.common.filter(|common| common.is_pooled);
        Some(pooled.map_or(own, |common| (own * common.value).sqrt()) * self.to_phase(trial))
    }

    /// The factor by which the gauge converts a trial's baseline.
    pub(super) fn to_phase(&self, trial: &TrialAnalysis) -> f64 {
        let [from, to] = [Phase::Baseline, self.phase].map(|phase| self.slots(trial, phase));
        self.conversion(&from, &to)
    }
}
