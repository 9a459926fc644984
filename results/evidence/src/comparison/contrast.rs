//! Compares a phase of plain trials with their baselines.
//!
//! Each baseline is converted to the speed that the CPUs had in the phase, so it says what the healthy system would have done
//! in that time. The phase itself stays as it was measured, because a harmed system may not depend on the CPUs at all. The
//! control trials are converted alike, and show what warming up and drift do to a ratio without any fault.

mod growth;
mod reference;

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use self::reference::CommonBaseline;
use super::{flattery, value};
use crate::cell::CellEvidence;
use crate::gauge;
use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::ratio::{Looks, Ratio, TrialPair};
use crate::timeline::TimeSlot;
use crate::trial::TrialAnalysis;

/// A mean conversion of this many standard errors is suspect. `docs/evidence/accuracy.md` shows how far faults move a gauge.
const SUSPECT_STANDARD_ERRORS: f64 = 1.5;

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
        if !is_fixed {
            contrast.exponent = gauge::exponent(healthy, metric);
        }
        contrast.with_controls(true)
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

    /// A control in which the healthy system had an outage says nothing about drift.
    fn with_controls(mut self, may_pool: bool) -> Self {
        self.common = self.common_baseline(may_pool);
        let pairs = self
            .cell
            .controls
            .iter()
            .filter_map(|trial| self.pair(trial));
        let ratios = pairs.map(|pair| pair.ratio());
        Contrast {
            controls: ratios.filter(|ratio| ratio.is_normal()).collect(),
            ..self
        }
    }

    /// Returns the ratio with Student's interval.
    fn of_trials(&self, controls: &[f64], looks: Looks) -> Option<Ratio> {
        let trials = self.cell.valid_trials();
        let trials = trials.filter(|trial| !self.lacks(trial, self.phase));
        let pairs = trials.map(|trial| self.pair(trial));
        Ratio::of_trials(pairs, controls, self.metric, looks)
    }

    pub(super) fn ratio(&self, looks: Looks) -> Option<Ratio> {
        let mut ratio = self.of_trials(&self.controls, looks)?;
        if self.exponent > 0.0 || !self.controls.is_empty() {
            let measured = Contrast::as_measured(self.cell, self.phase, self.metric, self.ops);
            ratio.measured = measured.of_trials(&[], looks).map(|ratio| ratio.estimate);
            // The gauge may be wrong about a machine that stalls, and the other baselines about one that drifts.
            let is_quiet = self.is_quiet;
            let ungauged = Contrast {
                is_quiet,
                ..measured
            }
            .with_controls(false);
            ratio.include(ungauged.of_trials(&ungauged.controls, looks)?.estimate);
        }
        // Nothing shows how wrong a single control is.
        if self.controls.len() == 1
            && let Some((low, high)) = self.of_trials(&[], looks)?.interval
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
        if self.controls.is_empty() || of_controls < self.cell.shortest_fault() {
            let flattery = flattery::of(self.cell, self.phase, self.metric, ratio.estimate);
            let further = self.cell.valid_trials().next();
            let further = further.map(|trial| self.metric.harm(self.further_drift(trial).recip()));
            let harms = flattery
                .into_iter()
                .chain(further.filter(|harm| *harm > 1.0));
            let harm = harms.reduce(f64::max);
            ratio.doubts.unsteady_baseline =
                harm.and_then(|harm| ratio.worsened(harm, self.metric));
        }
        ratio.doubts.growing_harm = self.if_harm_grows(&ratio, |trial| {
            Some(self.corrected_whole(trial)? / self.further_drift(trial))
        });
        Some(ratio)
    }

    /// Returns the ratio of one trial, allowing for the gauge and the controls.
    pub(crate) fn corrected(&self, trial: &TrialAnalysis) -> Option<f64> {
        Some(self.pair(trial).filter(TrialPair::has_reference)?.ratio() / self.drift())
    }

    /// Like [`Contrast::corrected`], but with the disturbed seconds of the phase. Only one trial shows what a longer fault does in
    /// those seconds, so leaving them out could hide brief harm.
    fn corrected_whole(&self, trial: &TrialAnalysis) -> Option<f64> {
        let reference = self.reference(trial).filter(|value| value.is_normal())?;
        Some(value(trial, self.phase, self.metric, self.ops)? / reference / self.drift())
    }

    fn drift(&self) -> f64 {
        MedianRange::of(self.controls.iter().copied()).map_or(1.0, |all| all.median)
    }

    /// If the speed differed from that of the baseline in trial after trial, the fault may have moved the gauge. Returns the
    /// factor that then takes the conversion back.
    fn excess_conversion(&self) -> Option<f64> {
        let logs = self.cell.valid_trials().map(|trial| {
            let [from, to] = [Phase::Baseline, self.phase].map(|phase| self.slots(trial, phase));
            self.conversion(&from, &to).ln()
        });
        let logs = Vec::from_iter(logs);
        let (mean, variance) = moments(&logs)?;
        (mean.abs() > SUSPECT_STANDARD_ERRORS * (variance / logs.len() as f64).sqrt())
            .then(|| mean.exp())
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
        if self.is_quiet && trial.quiet.is_some() {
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
        slots.retain(|slot| self.counts(trial, slot));
        slots
    }

    fn counts(&self, trial: &TrialAnalysis, slot: &TimeSlot) -> bool {
        !self.is_quiet || trial.is_quiet_in(slot)
    }

    /// The factor by which the metric of the healthy system changes from the speed of some slots to that of others.
    fn conversion(&self, from: &[&TimeSlot], to: &[&TimeSlot]) -> f64 {
        self.between_speeds(gauge::speed(from), gauge::speed(to))
    }

    fn between_speeds(&self, from: Option<f64>, to: Option<f64>) -> f64 {
        from.zip(to).map_or(1.0, |(from, to)| {
            self.metric.harm(from / to).powf(self.exponent)
        })
    }
}
