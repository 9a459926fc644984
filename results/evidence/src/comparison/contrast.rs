//! Compares a phase of plain trials with their baselines.
//!
//! Each baseline is converted to the speed that the CPUs had in the phase, so it says what the healthy system would have done
//! in that time. The phase itself stays as it was measured, because a harmed system may not depend on the CPUs at all. The
//! control trials are converted alike, and show what warming up and drift do to a ratio without any fault.

mod growth;

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::{flattery, value};
use crate::cell::CellEvidence;
use crate::gauge;
use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::ratio::{Looks, Ratio, TrialPair};
use crate::timeline::TimeSlot;
use crate::trial::TrialAnalysis;

/// A mean conversion of this many standard errors is suspect. Faults have made real gauges 4 % slower and 10 % faster.
const SUSPECT_STANDARD_ERRORS: f64 = 1.5;

/// One metric in a phase of a cell, against the baseline.
pub(crate) struct Contrast<'a> {
    cell: &'a CellEvidence,
    phase: Phase,
    metric: &'a Metric,
    ops: Ops,
    /// The power of the CPUs' speed by which the metric of the healthy system improves.
    exponent: f64,
    /// The converted ratio of each control trial.
    pub(crate) controls: Vec<f64>,
}

impl<'a> Contrast<'a> {
    pub(crate) fn of(cell: &'a CellEvidence, phase: Phase, metric: &'a Metric, ops: Ops) -> Self {
        let baselines = cell.valid_trials().map(|trial| (trial, Phase::Baseline));
        let of_controls = cell.controls.iter().flat_map(|trial| {
            [Phase::Baseline, Phase::Fault, Phase::Recovery].map(|phase| (trial, phase))
        });
        let healthy = baselines.chain(of_controls);
        let healthy = healthy.map(|(trial, phase)| slots(trial, phase, ops));
        let mut contrast = Contrast {
            cell,
            phase,
            metric,
            ops,
            exponent: gauge::exponent(healthy, metric),
            controls: Vec::new(),
        };
        contrast.controls = contrast.of_controls(Contrast::converted);
        contrast
    }

    pub(super) fn ratio(&self, looks: Looks) -> Option<Ratio> {
        let of_trials = |pair: fn(&Self, &TrialAnalysis) -> Option<TrialPair>, controls: &[f64]| {
            let pairs = self.cell.valid_trials().map(|trial| pair(self, trial));
            Ratio::of_trials(pairs, controls, self.metric, looks)
        };
        let mut ratio = of_trials(Contrast::converted, &self.controls)?;
        if self.exponent > 0.0 || !self.controls.is_empty() {
            ratio.measured = Some(of_trials(Contrast::measured, &[])?.estimate);
            // The gauge may be wrong about a machine that stalls.
            let controls = self.of_controls(Contrast::measured);
            ratio.include(of_trials(Contrast::measured, &controls)?.estimate);
        }
        // Nothing shows how wrong a single control is.
        if self.controls.len() == 1
            && let Some((low, high)) = of_trials(Contrast::converted, &[])?.interval
        {
            ratio.include(low);
            ratio.include(high);
        }
        if let Some(((low, high), excess)) = ratio.interval.zip(self.excess_conversion()) {
            ratio.include(low * excess);
            ratio.include(high * excess);
        }
        // A control cannot show how far a system warms up in a phase that is longer than its own.
        let of_controls = self
            .cell
            .controls
            .first()
            .and_then(TrialAnalysis::plain_length);
        if self.controls.is_empty() || of_controls < self.length() {
            let flattery = flattery::of(self.cell, self.phase, self.metric, ratio.estimate);
            ratio.doubts.unsteady_baseline =
                flattery.and_then(|harm| ratio.worsened(harm, self.metric));
        }
        ratio.doubts.growing_harm = self.if_harm_grows(&ratio, |trial| {
            Some(self.corrected(trial)? / self.further_drift(trial))
        });
        Some(ratio)
    }

    /// Returns the ratio of one trial, allowing for the gauge and the controls.
    pub(crate) fn corrected(&self, trial: &TrialAnalysis) -> Option<f64> {
        Some(
            self.converted(trial)
                .filter(TrialPair::has_reference)?
                .ratio()
                / self.drift(),
        )
    }

    fn drift(&self) -> f64 {
        MedianRange::of(self.controls.iter().copied()).map_or(1.0, |all| all.median)
    }

    /// If the speed differed from that of the baseline in trial after trial, the fault may have moved the gauge. Returns the
    /// factor that then takes the conversion back.
    fn excess_conversion(&self) -> Option<f64> {
        let logs = self.cell.valid_trials().map(|trial| {
            let [from, to] =
                [Phase::Baseline, self.phase].map(|phase| slots(trial, phase, self.ops));
            self.conversion(&from, &to).ln()
        });
        let logs = Vec::from_iter(logs);
        let (mean, variance) = moments(&logs)?;
        (mean.abs() > SUSPECT_STANDARD_ERRORS * (variance / logs.len() as f64).sqrt())
            .then(|| mean.exp())
    }

    /// A control in which the healthy system had an outage says nothing about drift.
    fn of_controls(&self, pair: fn(&Self, &TrialAnalysis) -> Option<TrialPair>) -> Vec<f64> {
        let pairs = self
            .cell
            .controls
            .iter()
            .filter_map(|trial| pair(self, trial));
        let ratios = pairs.map(|pair| pair.ratio());
        ratios.filter(|ratio| ratio.is_normal()).collect()
    }

    fn measured(&self, trial: &TrialAnalysis) -> Option<TrialPair> {
        let phases = [self.phase, Phase::Baseline];
        let [own, baseline] = phases.map(|phase| value(trial, phase, self.metric, self.ops));
        Some(TrialPair {
            values: [own?, baseline?],
            noise: phases.map(|phase| trial.interference.noise(phase)),
        })
    }

    fn converted(&self, trial: &TrialAnalysis) -> Option<TrialPair> {
        let mut pair = self.measured(trial)?;
        let [from, to] = [Phase::Baseline, self.phase].map(|phase| slots(trial, phase, self.ops));
        pair.values[1] *= self.conversion(&from, &to);
        Some(pair)
    }

    /// The factor by which the metric of the healthy system changes from the speed of some slots to that of others.
    fn conversion(&self, from: &[&TimeSlot], to: &[&TimeSlot]) -> f64 {
        let speeds = gauge::speed(from).zip(gauge::speed(to));
        speeds.map_or(1.0, |(from, to)| {
            self.metric.harm(from / to).powf(self.exponent)
        })
    }
}

fn slots(trial: &TrialAnalysis, phase: Phase, ops: Ops) -> Vec<&TimeSlot> {
    let series = trial.timeline.of(ops);
    series.map_or_else(Vec::new, |series| series.during(phase))
}
