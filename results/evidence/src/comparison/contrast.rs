//! Compares a phase of plain trials with their baselines.
//!
//! Each baseline is converted to the speed that the CPUs had in the phase, so it says what the healthy system would have done
//! in that time. The phase itself stays as it was measured, because a harmed system may not depend on the CPUs at all. The
//! control trials are converted alike, and show what warming up and drift do to a ratio without any fault.

mod allowances;
mod longer;
mod reference;

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use self::reference::CommonBaseline;
use super::value;
use crate::cell::CellEvidence;
use crate::gauge;
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio, TrialPair};
use crate::rule::Rule;
use crate::timeline::TimeSlot;
use crate::trial::TrialAnalysis;

/// One metric in a phase of a cell, against the baseline.
pub(crate) struct Contrast<'a> {
    cell: &'a CellEvidence,
    phase: Phase,
    metric: &'a Metric,
    ops: Ops,
    /// Whether the seconds that other work disturbed are left out.
    is_quiet: bool,
    /// The power of the CPUs' speed by which the metric of the healthy system improves.
    exponent: f64,
    /// The baseline that all trials and controls have in common.
    common: Option<CommonBaseline>,
    /// The converted ratio of each control trial.
    pub(crate) controls: Vec<f64>,
}

/// What sets a ratio apart from the quotient of the typical values with and without the faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Correction {
    /// The baselines were converted to the speed that the CPUs had during the faults.
    Gauge,
    /// The drift of the control trials was divided out.
    Controls,
    /// The ratio allows for both the short windows and the holds.
    Holds,
}

impl<'a> Contrast<'a> {
    pub(crate) fn of(cell: &'a CellEvidence, phase: Phase, metric: &'a Metric, ops: Ops) -> Self {
        let mut contrast = Contrast {
            is_quiet: !metric.is_always_absolute() && cell.leaves_out_disturbances(phase),
            ..Contrast::as_measured(cell, phase, metric, ops)
        };
        let healthy = cell.without_faults();
        let healthy = healthy.map(|(trial, phase)| contrast.slots(trial, phase));
        // The load sets a fixed rate, whatever the speed of the CPUs. A fit would only follow the bursts after stalls.
        let is_fixed = *metric == Metric::Throughput
            && cell.valid_trials().any(|trial| trial.record.fixed_rate);
        if !is_fixed && Rule::Gauge.applies() {
            contrast.exponent = gauge::exponent(healthy, metric);
        }
        contrast.common = contrast.common_baseline();
        let controls = cell.controls.iter().filter(|_| Rule::Controls.applies());
        let ratios = controls.filter_map(|trial| Some(contrast.pair(trial)?.ratio()));
        // A control in which the healthy system had an outage says nothing about drift.
        contrast.controls = ratios.filter(|ratio| ratio.is_normal()).collect();
        contrast
    }

    fn as_measured(cell: &'a CellEvidence, phase: Phase, metric: &'a Metric, ops: Ops) -> Self {
        Contrast {
            cell,
            phase,
            metric,
            ops,
            is_quiet: false,
            exponent: 0.0,
            common: None,
            controls: Vec::new(),
        }
    }

    /// Returns the ratio with Student's interval, after dividing out these `controls`.
    fn of_trials(&self, controls: &[f64], looks: Looks) -> Option<Ratio> {
        let trials = self.cell.valid_trials();
        let trials = trials.filter(|trial| !self.lacks(trial, self.phase));
        let pairs = trials.map(|trial| {
            let mut pair = self.pair(trial)?;
            if !controls.is_empty() {
                // The drift of the controls is divided out of all trials alike.
                pair.values[1] *= self.drift_in(trial) / self.drift();
            }
            Some(pair)
        });
        Ratio::of_trials(pairs, controls, self.metric, looks)
    }

    pub(super) fn ratio(&self, looks: Looks) -> Option<Ratio> {
        let mut ratio = self.of_trials(&self.controls, looks)?;
        if self.exponent > 0.0 || !self.controls.is_empty() {
            let measured = Contrast::as_measured(self.cell, self.phase, self.metric, self.ops);
            ratio.measured = measured.of_trials(&[], looks).map(|ratio| ratio.estimate);
        }
        Some(allowances::applied(self, ratio, looks))
    }

    pub(super) fn corrections(&self) -> impl Iterator<Item = Correction> + use<> {
        let applied = [
            (self.exponent > 0.0).then_some(Correction::Gauge),
            (!self.controls.is_empty()).then_some(Correction::Controls),
        ];
        applied.into_iter().flatten()
    }

    /// Returns the ratio of one trial, allowing for the gauge and the controls.
    pub(crate) fn corrected(&self, trial: &TrialAnalysis) -> Option<f64> {
        Some(self.pair(trial).filter(TrialPair::has_reference)?.ratio() / self.drift_in(trial))
    }

    /// The median ratio of the controls.
    fn drift(&self) -> f64 {
        MedianRange::of(self.controls.iter().copied()).map_or(1.0, |all| all.median)
    }

    /// The drift that is divided out of a trial. The controls have not seen the later seconds of a longer one, so they can count
    /// only against it.
    fn drift_in(&self, trial: &TrialAnalysis) -> f64 {
        let is_excused = self.metric.harm(self.drift()) > 1.0;
        if is_excused && self.outlasts_controls(trial) && Rule::ShortControls.applies() {
            1.0
        } else {
            self.drift()
        }
    }

    fn outlasts_controls(&self, trial: &TrialAnalysis) -> bool {
        let control = self.cell.controls.first();
        control.is_some_and(|control| control.plain_length() < trial.plain_length())
    }

    /// Returns the value of a trial, and what the healthy system would have had in its place.
    fn pair(&self, trial: &TrialAnalysis) -> Option<TrialPair> {
        Some(TrialPair {
            values: [self.value(trial, self.phase)?, self.reference(trial)?],
            noise: [self.phase, Phase::Baseline].map(|phase| self.noise(trial, phase)),
        })
    }

    /// Whether all seconds of a phase are left out.
    fn lacks(&self, trial: &TrialAnalysis, phase: Phase) -> bool {
        self.is_quiet && trial.is_disturbed_throughout(phase)
    }

    fn value(&self, trial: &TrialAnalysis, phase: Phase) -> Option<f64> {
        if self.is_quiet && trial.has_disturbed_seconds() {
            return trial.in_quiet_seconds(phase, self.ops)?.value(self.metric);
        }
        value(trial, phase, self.metric, self.ops)
    }

    /// Returns the share of the compared seconds that other work disturbed.
    pub(crate) fn noise(&self, trial: &TrialAnalysis, phase: Phase) -> f64 {
        if self.is_quiet {
            0.0
        } else {
            trial.interference.noise(phase)
        }
    }

    fn slots<'t>(&self, trial: &'t TrialAnalysis, phase: Phase) -> Vec<&'t TimeSlot> {
        let series = trial.timeline.of(self.ops);
        let mut slots = series.map_or_else(Vec::new, |series| series.during(phase));
        slots.retain(|slot| self.counts(slot));
        slots
    }

    fn counts(&self, slot: &TimeSlot) -> bool {
        !self.is_quiet || slot.left_out.is_none()
    }

    /// The factor by which the metric of the healthy system changes from the speed of some slots to that of others.
    fn conversion(&self, from: &[&TimeSlot], to: &[&TimeSlot]) -> f64 {
        let (from, to) = (gauge::speed(from), gauge::speed(to));
        from.zip(to).map_or(1.0, |(from, to)| {
            self.metric.harm(from / to).powf(self.exponent)
        })
    }
}
