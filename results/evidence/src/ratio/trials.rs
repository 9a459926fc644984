//! The median of the ratios of whole trials, and its interval.
//!
//! Where there are enough trials, the interval is a pair of their ranks. That is exact for any noise, and a trial with an outage
//! moves it no more than any other. Fewer trials have no such ranks, and get Student's interval of their logarithms.
//!
//! Ranks would overlook harm that hits a minority of the trials, so on its bad side the interval also includes that of the mean.

use vocab::numbers::{MedianRange, quantile};

use super::few::widen_for_small_sample;
use super::noise::{heavier_by, max_noise_harm};
use super::pairs::OUTAGE_FACTOR;
use super::student::{critical_value, moments};
use super::{Looks, Ratio};
use crate::metric::Metric;

/// The factor by which a single undisturbed trial may be off. A shared machine can halve its speed for many seconds.
const SINGLE_TRIAL_ERROR_FACTOR: f64 = 2.0;

/// If a trial had an outage, an interval that extends this many times beyond all values is treated as unbounded.
const UNBOUNDED_FACTOR: f64 = 1000.0;

/// A value of a trial and what it is compared with.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct TrialPair {
    /// The value, and its reference.
    pub(crate) values: [f64; 2],
    /// The share of the time in which other work disturbed the machines, for the value and for its reference.
    pub(crate) noise: [f64; 2],
}

impl TrialPair {
    fn ratio(&self) -> f64 {
        self.values[0] / self.values[1]
    }

    fn lean(&self) -> f64 {
        heavier_by(self.noise[0], self.noise[1])
    }
}

impl Ratio {
    /// Computes the ratio of trials whose two sides were measured in a fixed order. A trial without values is passed as
    /// `None`. Returns `None` if nothing can be compared.
    pub(crate) fn of_trials(
        trials: impl IntoIterator<Item = Option<TrialPair>>,
        metric: &Metric,
        looks: Looks,
    ) -> Option<Ratio> {
        let all: Vec<Option<TrialPair>> = trials.into_iter().collect();
        let has_reference = |pair: &TrialPair| pair.values[1] > 0.0 && pair.values[1].is_finite();
        let compared = all.iter().flatten().copied().filter(has_reference);
        let compared: Vec<TrialPair> = compared.collect();
        let ratio = of_ratios(compared.iter().map(TrialPair::ratio).collect(), looks)?;
        Some(Ratio {
            interval: ratio
                .interval
                .map(|ends| including_mean(ends, &compared, metric, looks)),
            not_compared: all.len() - compared.len(),

            unbiased: unbiased(&compared, &ratio, metric, looks),
            ..ratio
        })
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
        let found = Ratio::of_trials(pairs, metric, looks)?;
        let scale = |(low, high): (f64, f64)| (low * unit, high * unit);
        Some(Ratio {
            estimate: found.estimate * unit,
            interval: found.interval.map(scale),
            range: scale(found.range),
            unbiased: found.unbiased.map(scale),
            ..found
        })
    }

    /// Computes the ratio of trials whose two sides ran in random order, so that noise cannot bias it.
    pub(crate) fn of_shuffled_trials(
        trials: impl IntoIterator<Item = Option<TrialPair>>,
        metric: &Metric,
        looks: Looks,
    ) -> Option<Ratio> {
        let ratio = Ratio::of_trials(trials, metric, looks)?;
        Some(Ratio {
            unbiased: None,
            ..ratio
        })
    }
}

fn of_ratios(mut ratios: Vec<f64>, looks: Looks) -> Option<Ratio> {
    ratios.sort_by(f64::total_cmp);
    let (count, median) = (ratios.len(), quantile(&ratios, 0.5)?);
    let error = looks.error(count);
    let interval = match rank(count, error) {
        0 => students_interval(&ratios, error)
            .map(|interval| widen_for_small_sample(interval, median, count)),
        rank => Some((ratios[rank - 1], ratios[count - rank])),
    };
    Some(Ratio {
        interval,
        range: (ratios[0], ratios[count - 1]),
        count,
        ..Ratio::single(median)
    })
}

/// Extends the bad side of an interval that leaves out the worst trials, as far as the interval of the mean reaches, but not
/// beyond the worst trial.
fn including_mean(
    (low, high): (f64, f64),
    trials: &[TrialPair],
    metric: &Metric,
    looks: Looks,
) -> (f64, f64) {
    let pairs = trials.iter().map(|trial| trial.values.into());
    let omits_trials = trials
        .iter()
        .any(|trial| !(low..=high).contains(&trial.ratio()));
    let mean = omits_trials.then(|| Ratio::of_values(pairs, metric, looks));
    match mean
        .flatten()
        .and_then(|mean| Some((mean.interval?, mean.range)))
    {
        Some(((end, _), (worst, _))) if metric.more_is_better() => (low.min(end.max(worst)), high),
        Some(((_, end), (_, worst))) => (low, high.max(end.min(worst))),
        None => (low, high),
    }
}

/// Returns the largest rank from either end for which the interval of `count` values misses the true median with a
/// probability of at most `error`, or 0 if even the full range misses it more often. Each value is below the median
/// with probability 1/2.
pub(crate) fn rank(count: usize, error: f64) -> usize {
    // Use logarithms, because the first terms underflow with about a thousand values or more.
    let mut term = count as f64 * 0.5_f64.ln();
    let (mut rank, mut missed) = (0, 2.0 * term.exp());
    while missed <= error {
        term += ((count - rank) as f64 / (rank + 1) as f64).ln();
        missed += 2.0 * term.exp();
        rank += 1;
    }
    rank
}

/// Returns Student's interval of the logarithms, widened to include all values. It must cover the median, and skewed
/// noise pulls the mean away from that.
fn students_interval(sorted: &[f64], error: f64) -> Option<(f64, f64)> {
    let served = || sorted.iter().copied().filter(|value| value.is_normal());
    let least = served().fold(1.0 / OUTAGE_FACTOR, f64::min);
    let most = served().fold(OUTAGE_FACTOR, f64::max);
    let logs = sorted.iter().map(|value| value.clamp(least, most).ln());
    let (mean, variance) = moments(&Vec::from_iter(logs))?;
    let count = sorted.len() as f64;
    let half = critical_value(error, count - 1.0) * (variance / count).sqrt();
    let (first, last) = (*sorted.first()?, *sorted.last()?);
    let high = match (mean + half).exp() {
        high if first == 0.0 && high > most * UNBOUNDED_FACTOR => f64::INFINITY,
        high => high,
    };
    Some(((mean - half).exp().min(first), high.max(last)))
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
    let (low, high) = match of_ratios(balanced.map(|trial| trial.ratio()).collect(), looks) {
        Some(rest) => rest.undecided().unwrap_or((
            rest.estimate / SINGLE_TRIAL_ERROR_FACTOR,
            rest.estimate * SINGLE_TRIAL_ERROR_FACTOR,
        )),
        None => {
            let leans = trials.iter().map(|trial| trial.lean().abs());
            let harm = max_noise_harm(metric, leans.fold(0.0, f64::max));
            let (low, high) = all.undecided()?;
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
