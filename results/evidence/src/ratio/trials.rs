//! The median of the ratios of whole trials, and its interval: Student's t on their logarithms.
//!
//! Control trials have the same phases without a fault. Whatever they show is divided out, and their noise widens the interval.

use vocab::numbers::MedianRange;

use super::few::limited;
use super::noise::{heavier_by, max_noise_harm};
use super::pairs::OUTAGE_FACTOR;
use super::student::{critical_value, moments};
use super::{Doubts, Looks, Ratio};
use crate::metric::Metric;
use crate::rule::Rule;

/// The factor by which a single undisturbed trial may be off. A shared machine can halve its speed for many seconds.
pub(crate) const SINGLE_TRIAL_ERROR_FACTOR: f64 = 2.0;

/// A value of a trial and what it is compared with.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct TrialPair {
    /// The value, and its reference.
    pub(crate) values: [f64; 2],
    /// The share of the time in which other work disturbed the machines, for the value and for its reference.
    pub(crate) noise: [f64; 2],
}

impl TrialPair {
    pub(crate) fn ratio(&self) -> f64 {
        self.values[0] / self.values[1]
    }

    pub(crate) fn has_reference(&self) -> bool {
        self.values[1] > 0.0 && self.values[1].is_finite()
    }

    fn lean(&self) -> f64 {
        heavier_by(self.noise[0], self.noise[1])
    }
}

impl Ratio {
    /// Computes the ratio of trials, divided by that of their `controls`. A trial without values is passed as `None`.
    /// Returns `None` if nothing can be compared.
    pub(crate) fn of_trials(
        trials: impl IntoIterator<Item = Option<TrialPair>>,
        controls: &[f64],
        metric: &Metric,
        looks: Looks,
    ) -> Option<Ratio> {
        let all: Vec<Option<TrialPair>> = trials.into_iter().collect();
        let compared = all.iter().flatten().copied();
        let compared: Vec<TrialPair> = compared.filter(TrialPair::has_reference).collect();
        let ratios = Vec::from_iter(compared.iter().map(TrialPair::ratio));
        let mut ratio = Ratio::of_ratios(&ratios, controls, looks)?;
        ratio.not_compared = all.len() - compared.len();
        // Work that prefers one phase disturbs the controls too.
        if controls.is_empty() {
            ratio.doubts.disturbed = unbiased(&compared, &ratio, metric, looks);
        }
        Some(ratio)
    }

    /// Like [`Ratio::of_trials`], for ratios whose noise is not known.
    pub(crate) fn of_ratios(ratios: &[f64], controls: &[f64], looks: Looks) -> Option<Ratio> {
        let own = MedianRange::of(ratios.iter().copied())?;
        let control = MedianRange::of(controls.iter().copied());
        let [least, drift, most] = control.map_or([1.0; 3], |all| [all.min, all.median, all.max]);
        let interval = students_interval(ratios, controls, looks.error())
            .map(|ends| limited(ends, (own.min / most, own.max / least), own.count));
        let mut ratio = Ratio {
            interval,
            range: (own.min / drift, own.max / drift),
            count: own.count,
            ..Ratio::single(own.median / drift)
        };
        ratio.include(ratio.estimate);
        if Rule::MiddleTrials.applies() {
            middle_trials(ratios)
                .into_iter()
                .for_each(|value| ratio.include(value / drift));
        }
        Some(ratio)
    }

    /// Combines an absolute value of each trial, which comes with the noise of its phase and of its baseline.
    pub(crate) fn of_absolute_trials(
        trials: &[Option<(f64, [f64; 2])>],
        metric: &Metric,
        looks: Looks,
    ) -> Option<Ratio> {
        // The interval of ratios counts an outage as a fixed factor from 1, so the values are scaled to lie around 1.
        let served = trials
            .iter()
            .flatten()
            .map(|(value, _)| *value)
            .filter(|value| value.is_normal());
        let unit = MedianRange::of(served).map_or(1.0, |values| values.median);
        let pairs = trials.iter().map(|trial| {
            trial.map(|(value, noise)| TrialPair {
                values: [value, unit],
                noise,
            })
        });
        let found = Ratio::of_trials(pairs, &[], metric, looks)?;
        let scale = |(low, high): (f64, f64)| (low * unit, high * unit);
        Some(Ratio {
            estimate: found.estimate * unit,
            interval: found.interval.map(scale),
            range: scale(found.range),
            doubts: Doubts {
                disturbed: found.doubts.disturbed.map(scale),
                ..found.doubts
            },
            ..found
        })
    }
}

/// Returns the ratios that rank one standard error from the median. A few outages move the mean far from it.
fn middle_trials(ratios: &[f64]) -> [f64; 2] {
    let (mut sorted, count) = (ratios.to_vec(), ratios.len() as f64);
    sorted.sort_by(f64::total_cmp);
    let rank = (count - count.sqrt()) as usize / 2;
    [sorted[rank], sorted[sorted.len() - 1 - rank]]
}

/// Returns the interval for the difference between the mean logarithms of `ratios` and `controls`, whose variances are pooled.
fn students_interval(ratios: &[f64], controls: &[f64], error: f64) -> Option<(f64, f64)> {
    let served = || ratios.iter().copied().filter(|value| value.is_normal());
    let least = served().fold(1.0 / OUTAGE_FACTOR, f64::min);
    let most = served().fold(OUTAGE_FACTOR, f64::max);
    let logs = ratios.iter().map(|value| value.clamp(least, most).ln());
    let (mut mean, variance) = moments(&Vec::from_iter(logs))?;
    let count = ratios.len() as f64;
    let (mut freedom, mut weight) = (count - 1.0, count.recip());
    let mut squares = variance * freedom;
    if let count @ 1.0.. = controls.len() as f64 {
        let logs = || controls.iter().map(|value| value.ln());
        let drift = logs().sum::<f64>() / count;
        squares += logs().map(|log| (log - drift).powi(2)).sum::<f64>();
        // With several controls, the trials choose their own reference, which uses up a degree of freedom.
        freedom += (count - 2.0).max(0.0);
        (mean, weight) = (mean - drift, weight + count.recip());
    }
    let half = critical_value(error, freedom) * (weight * squares / freedom).sqrt();
    // A number stands in for an outage, so an end that is even further out than that number means nothing.
    let has = |outage: f64| ratios.contains(&outage) && half > OUTAGE_FACTOR.ln();
    Some((
        if has(0.0) { 0.0 } else { (mean - half).exp() },
        if has(f64::INFINITY) {
            f64::INFINITY
        } else {
            (mean + half).exp()
        },
    ))
}

/// Returns the range in which the ratio might lie without the noise that affected one side more than the other.
///
/// Trials that are biased in opposite directions cancel, and a single remaining one cannot outweigh two others. If more
/// remain, the result that they may have caused must also hold without them.
fn unbiased(
    trials: &[TrialPair],
    all: &Ratio,
    metric: &Metric,
    looks: Looks,
) -> Option<(f64, f64)> {
    let leaning = |side: f64| {
        trials
            .iter()
            .filter(|trial| trial.lean() * side > 0.0)
            .count()
    };
    let side = if leaning(1.0) > leaning(-1.0) {
        1.0
    } else {
        -1.0
    };
    let cancelled = leaning(-side);
    let left = leaning(side) - cancelled;
    if left == 0 || (left == 1 && trials.len() > 2) {
        return None;
    }
    let (heavier, others): (Vec<&TrialPair>, Vec<_>) =
        trials.iter().partition(|trial| trial.lean() * side > 0.0);
    let balanced = others.iter().chain(&heavier[..cancelled]);
    let balanced = Vec::from_iter(balanced.map(|trial| trial.ratio()));
    let (low, high) = match Ratio::of_ratios(&balanced, &[], looks) {
        Some(rest) => rest.interval.unwrap_or((
            rest.estimate / SINGLE_TRIAL_ERROR_FACTOR,
            rest.estimate * SINGLE_TRIAL_ERROR_FACTOR,
        )),
        None => {
            let leans = trials.iter().map(|trial| trial.lean().abs());
            let harm = max_noise_harm(metric, leans.fold(0.0, f64::max));
            let (low, high) = all.interval?;
            (low / harm, high * harm)
        }
    };
    let is_lowered = (side > 0.0) == metric.more_is_better();
    Some(if is_lowered {
        (all.estimate, high.max(all.estimate))
    } else {
        (low.min(all.estimate), all.estimate)
    })
}

#[cfg(test)]
mod tests;
