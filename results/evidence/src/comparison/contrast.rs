//! Compares a phase of trials with their baselines.
//!
//! The ratio and its two values are means of what the trials measured, and nothing changes them. Everything else only decides how
//! certain they are:
//!
//! - `quiet`: the interval, if other work disturbed some seconds;
//! - `drift`: what the control trials show without any fault;
//! - `longer`: what a trial with a longer fault shows.

mod drift;
mod longer;
mod quiet;

use std::cell::OnceCell;

use records::Ops;
use vocab::ids::Phase;

use super::{flattery, value};
use crate::cell::CellEvidence;
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio, TrialPair, quotient};
use crate::rule::Rule;
use crate::trial::TrialAnalysis;

/// Fewer faults can all meet other work by chance, while the controls miss it.
const MIN_DISTURBED_FAULTS: usize = 5;

/// One metric in a phase of a cell, against the baseline.
pub(crate) struct Contrast<'a> {
    cell: &'a CellEvidence,
    phase: Phase,
    metric: &'a Metric,
    ops: Ops,
    /// The mean of the quiet baselines.
    usual_baseline: OnceCell<Option<f64>>,
}

impl<'a> Contrast<'a> {
    pub(crate) fn of(cell: &'a CellEvidence, phase: Phase, metric: &'a Metric, ops: Ops) -> Self {
        Contrast {
            cell,
            phase,
            metric,
            ops,
            usual_baseline: OnceCell::new(),
        }
    }

    /// The trials that the ratio rests on. A low baseline flatters its trial, so one that is the worst even so still counts.
    fn trials(&self) -> impl Iterator<Item = &'a TrialAnalysis> {
        let harm = |trial| Some(self.metric.harm(quotient(self.pair(trial)?)));
        let (cell, all) = (self.cell, self.cell.valid_trials());
        let usual = all.clone().filter(|trial| !cell.has_low_baseline(trial));
        let worst = usual
            .filter_map(harm)
            .filter(|harm| harm.is_finite())
            .fold(0.0, f64::max);
        all.filter(move |trial| {
            !cell.has_low_baseline(trial) || harm(trial).is_some_and(|own| own > worst)
        })
    }

    fn value(&self, trial: &TrialAnalysis, phase: Phase) -> Option<f64> {
        value(trial, phase, self.metric, self.ops)
    }

    /// Returns the value of a trial, and that of its baseline.
    fn pair(&self, trial: &TrialAnalysis) -> Option<[f64; 2]> {
        let baseline = self.value(trial, Phase::Baseline);
        Some([
            self.value(trial, self.phase)?,
            baseline.filter(|value| value.is_normal())?,
        ])
    }

    pub(super) fn values(&self) -> Vec<[f64; 2]> {
        self.trials().filter_map(|trial| self.pair(trial)).collect()
    }

    /// Returns each trial that counts, with its own ratio.
    pub(crate) fn of_each(&self) -> impl Iterator<Item = (&'a TrialAnalysis, f64)> {
        self.trials()
            .filter_map(|trial| Some((trial, quotient(self.pair(trial)?))))
    }

    pub(super) fn ratio(&self, looks: Looks) -> Option<Ratio> {
        let trials = Vec::from_iter(self.trials().map(|trial| {
            Some(TrialPair {
                values: self.pair(trial)?,
                noise: [self.phase, Phase::Baseline].map(|phase| trial.interference.noise(phase)),
            })
        }));
        let mut ratio = Ratio::of_trials(&trials, self.metric, looks)?;
        ratio.low_baselines = self.cell.valid_trials().count() - trials.len();
        self.allow_for_other_work(&mut ratio, looks);
        let drift = self.drift();
        if let Some(drift) = drift {
            // Work that prefers the later phase disturbs the controls too, unless it is the fault's own.
            let could_flatter =
                |(low, high): &(f64, f64)| self.metric.worse(*low, *high) != ratio.estimate;
            ratio.doubts.disturbed = ratio
                .doubts
                .disturbed
                .filter(|range| could_flatter(range) || ratio.count < MIN_DISTURBED_FAULTS);
            ratio.doubts.drift = ratio
                .interval
                .map(|(low, high)| (low.min(low / drift), high.max(high / drift)));
        }
        if Rule::SteadyBaseline.applies() {
            let harm = flattery::of(self.cell, self.phase, self.metric, ratio.estimate);
            ratio.doubts.unsteady_baseline =
                harm.and_then(|harm| ratio.worsened(harm, self.metric));
        }
        // Only one trial shows what a longer fault does, so its disturbed seconds count too. Leaving them out could hide brief harm.
        let of_longer = |trial: &TrialAnalysis| {
            let own = self.value(trial, self.phase)? / self.quiet_baseline(trial)?;
            Some(self.metric.worse(own, own / drift.unwrap_or(1.0)))
        };
        ratio.doubts.growing_harm = self
            .if_fault_lasts(&ratio, of_longer)
            .filter(|_| Rule::LongerTrial.applies());
        Some(ratio)
    }
}
