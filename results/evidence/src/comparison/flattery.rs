//! Estimates how much baselines that dipped or were still rising may flatter a system.

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use crate::cell::CellEvidence;
use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::scale::NEGLIGIBLE_FACTOR;
use crate::timeline::typical;
use crate::trial::TrialAnalysis;

/// A baseline that flatters the system may hide more than a few short trials show, so what it gains counts with this power.
pub(super) const POWER_OF_GAIN: f64 = 1.5;

/// Returns the factor by which a `ratio` of the cell may be too good.
pub(super) fn of(cell: &CellEvidence, phase: Phase, metric: &Metric, ratio: f64) -> Option<f64> {
    // Other work makes a baseline dip too, which has its own check.
    let is_quiet = |trial: &&TrialAnalysis| {
        let baseline = trial.timeline.total.during(Phase::Baseline);
        baseline.iter().all(|slot| slot.left_out.is_none())
    };
    let trials = || cell.valid_trials().filter(is_quiet);
    let dips = trials().filter_map(|trial| dip(trial, phase, metric));
    let rises = Vec::from_iter(trials().filter_map(|trial| rise(trial, metric)));
    // Noise can hide a rise, so a gain under the fault is put down to one, as far as the baselines cannot rule that out.
    let logs = Vec::from_iter(rises.iter().map(|rise| rise.ln()));
    let hidden = moments(&logs)
        .map(|(mean, variance)| (mean + 2.0 * (variance / logs.len() as f64).sqrt()).exp())
        .map(|rise| rise.min(metric.harm(ratio).recip()))
        .filter(|rise| *rise > NEGLIGIBLE_FACTOR);
    // A system that was still getting faster may gain as much again.
    let rises = systematic(rises.into_iter()).into_iter().chain(hidden);
    let further = rises.map(|rise| rise.powi(2));
    further
        .chain(systematic(dips).map(|dip| dip.powf(POWER_OF_GAIN)))
        .reduce(f64::max)
}

/// The factor by which the whole baseline was worse than its median second. A latency normally is, so that counts only as far as
/// the phase has no such excess.
fn dip(trial: &TrialAnalysis, phase: Phase, metric: &Metric) -> Option<f64> {
    let whole = |phase| trial.phase(phase, Ops::All)?.value(metric);
    let median = |phase| typical(&trial.timeline.total.during(phase), metric);
    let excess = if metric.more_is_better() {
        0.0
    } else {
        (whole(phase)? - median(phase)?).max(0.0)
    };
    Some(metric.harm(whole(Phase::Baseline)? / (median(Phase::Baseline)? + excess)))
}

/// The factor by which the first third of the baseline was worse than the last. The tail of a second is too noisy, so the median
/// stands for it.
fn rise(trial: &TrialAnalysis, metric: &Metric) -> Option<f64> {
    let metric = if metric.more_is_better() {
        metric
    } else {
        &Metric::P50
    };
    let all = trial.timeline.total.during(Phase::Baseline);
    let third = all.len().div_ceil(3);
    let [first, last] = [&all[..third], &all[all.len() - third..]].map(|end| typical(end, metric));
    Some(metric.harm(first? / last?)).filter(|rise| rise.is_normal())
}

/// Returns the median of the trials' factors, if two thirds of them are more than negligible. A flaw in fewer trials cannot bring
/// about a pass, because the others must keep the bound too.
fn systematic(factors: impl Iterator<Item = f64>) -> Option<f64> {
    let factors = Vec::from_iter(factors.filter(|factor| !factor.is_nan()));
    let flawed = factors.iter().filter(|factor| **factor > NEGLIGIBLE_FACTOR);
    let all = MedianRange::of(factors.iter().copied())?;
    (3 * flawed.count() >= 2 * all.count).then_some(all.median)
}
