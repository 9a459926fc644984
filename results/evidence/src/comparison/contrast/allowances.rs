//! What a ratio of plain trials allows for besides their noise. Each rule gives the range in which the truth may lie.

use super::Contrast;
use crate::comparison::flattery;
use crate::ratio::student::moments;
use crate::ratio::{Doubts, Looks, Ratio};
use crate::rule::Rule;

/// A mean conversion of this many standard errors is suspect. `docs/evidence/accuracy.md` shows how far faults move a gauge.
const SUSPECT_STANDARD_ERRORS: f64 = 1.5;

type Range = Option<(f64, f64)>;

/// What becomes of a rule's range.
enum Effect {
    /// The interval is extended to it.
    Widens,
    /// A verdict must hold throughout it, and otherwise names this doubt.
    Doubts(fn(&mut Doubts) -> &mut Range),
}

type Allowance = (Rule, fn(&Contrast<'_>, &Ratio, Looks) -> Range, Effect);

/// Each rule gets the interval that those before it have left.
const ALLOWANCES: [Allowance; 6] = [
    (Rule::SingleControl, single_control, Effect::Widens),
    (Rule::MovedGauge, moved_gauge, Effect::Widens),
    (
        Rule::ShortControls,
        short_controls,
        Effect::Doubts(|all| &mut all.short_controls),
    ),
    (
        Rule::SteadyBaseline,
        steady_baseline,
        Effect::Doubts(|all| &mut all.unsteady_baseline),
    ),
    (
        Rule::WarmingUp,
        warming_up,
        Effect::Doubts(|all| &mut all.unsteady_baseline),
    ),
    (
        Rule::LongerTrial,
        longer_trial,
        Effect::Doubts(|all| &mut all.growing_harm),
    ),
];

pub(super) fn applied(contrast: &Contrast<'_>, mut ratio: Ratio, looks: Looks) -> Ratio {
    for (rule, range, effect) in ALLOWANCES {
        match (
            range(contrast, &ratio, looks).filter(|_| rule.applies()),
            effect,
        ) {
            (None, _) => {}
            (Some((low, high)), Effect::Widens) => {
                ratio.include(low);
                ratio.include(high);
            }
            (range, Effect::Doubts(doubt)) => *doubt(&mut ratio.doubts) = range,
        }
    }
    ratio
}

/// Nothing shows how wrong a single control is.
fn single_control(contrast: &Contrast<'_>, _: &Ratio, looks: Looks) -> Range {
    (contrast.controls.len() == 1).then(|| contrast.of_trials(&[], looks)?.interval)?
}

/// If the speed differed from that of the baseline in trial after trial, the fault may have moved the gauge.
fn moved_gauge(contrast: &Contrast<'_>, ratio: &Ratio, _: Looks) -> Range {
    let logs = Vec::from_iter(
        contrast
            .cell
            .valid_trials()
            .map(|trial| contrast.to_phase(trial).ln()),
    );
    let ((mean, variance), (low, high)) = moments(&logs).zip(ratio.interval)?;
    (mean.abs() > SUSPECT_STANDARD_ERRORS * (variance / logs.len() as f64).sqrt())
        .then(|| (low * mean.exp(), high * mean.exp()))
}

/// If all trials outlast controls that got worse by themselves, a part of the harm may not be the fault's.
fn short_controls(contrast: &Contrast<'_>, ratio: &Ratio, _: Looks) -> Range {
    let mut trials = contrast.cell.valid_trials();
    let is_uncorrected = trials.all(|trial| contrast.drift_in(trial) != contrast.drift());
    let excused = ratio.estimate / contrast.drift();
    is_uncorrected.then(|| (excused.min(ratio.estimate), excused.max(ratio.estimate)))
}

fn steady_baseline(contrast: &Contrast<'_>, ratio: &Ratio, _: Looks) -> Range {
    let Contrast {
        cell,
        phase,
        metric,
        ..
    } = *contrast;
    let harm = contrast
        .controls
        .is_empty()
        .then(|| flattery::of(cell, phase, metric, ratio.estimate))?;
    ratio.worsened(harm?, metric)
}

/// While only one trial is longer than the controls, [`longer_trial`] allows for this.
fn warming_up(contrast: &Contrast<'_>, ratio: &Ratio, _: Looks) -> Range {
    let trials = contrast.cell.valid_trials();
    let harms = trials.map(|trial| contrast.metric.harm(contrast.further_drift(trial).recip()));
    ratio.worsened(
        harms.reduce(f64::min).filter(|harm| *harm > 1.0)?,
        contrast.metric,
    )
}

/// Only one trial shows what a longer fault does, so its disturbed seconds count too. Leaving them out could hide brief harm.
fn longer_trial(contrast: &Contrast<'_>, ratio: &Ratio, _: Looks) -> Range {
    contrast.if_fault_lasts(ratio, |trial| {
        let reference = contrast
            .reference(trial)
            .filter(|value| value.is_normal())?;
        let own = super::value(trial, contrast.phase, contrast.metric, contrast.ops)?;
        Some(own / reference / contrast.drift_in(trial) / contrast.further_drift(trial))
    })
}
