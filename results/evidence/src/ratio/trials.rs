//! The ratio of whole trials, and its interval: Student's t on their logarithms.

use vocab::numbers::MedianRange;

use super::few::limited;
use super::mean::{Mean, quotient};
use super::noise::{heavier_by, max_noise_harm};
use super::{Looks, Ratio};
use crate::metric::Metric;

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
    fn lean(&self) -> f64 {
        heavier_by(self.noise[0], self.noise[1])
    }
}

impl Ratio {
    /// Computes the ratio of values to their references. Returns `None` if nothing can be compared.
    pub(crate) fn of_pairs(pairs: &[[f64; 2]], metric: &Metric, looks: Looks) -> Option<Ratio> {
        let mean = Mean::of(metric);
        let values = mean.row(pairs)?;
        let all = MedianRange::of(pairs.iter().copied().map(quotient))?;
        let (estimate, range) = (quotient(values), (all.min, all.max));
        let mut served = pairs.to_vec();
        served.retain(|pair| mean.takes(quotient(*pair)));
        let mut ratio = Ratio {
            values,
            range,
            count: all.count,
            not_compared: pairs.len() - all.count,
            unserved: all.count - served.len(),
            interval: (all.count > 1).then_some((estimate, estimate)),
            ..Ratio::single(estimate)
        };
        if all.count > 1 && mean.takes(estimate) {
            // One trial that was served beside one that was not has no spread, so only their range limits it.
            let ends = mean.interval(&served, values, looks.error());
            ratio.interval = Some(limited(
                ends.unwrap_or((0.0, f64::INFINITY)),
                range,
                all.count,
            ));
            let end = |end: f64| if mean.takes(end) { estimate } else { end };
            ratio.doubts.unserved = (ratio.unserved > 0).then(|| (end(all.min), end(all.max)));
        }
        Some(ratio)
    }

    /// Like [`Ratio::of_pairs`], for trials whose sides may have met different noise. A trial without values is passed as `None`.
    pub(crate) fn of_trials(
        trials: &[Option<TrialPair>],
        metric: &Metric,
        looks: Looks,
    ) -> Option<Ratio> {
        let compared = Vec::from_iter(trials.iter().flatten().copied());
        let pairs = Vec::from_iter(compared.iter().map(|trial| trial.values));
        let mut ratio = Ratio::of_pairs(&pairs, metric, looks)?;
        ratio.not_compared += trials.len() - compared.len();
        ratio.doubts.disturbed = unbiased(&compared, &ratio, metric, looks);
        Some(ratio)
    }

    /// The share of failed requests, from the failures and the successes of each trial.
    pub(crate) fn of_failures(counts: &[(u64, u64)], looks: Looks) -> Option<Ratio> {
        let asked = counts.iter().filter(|counts| **counts != (0, 0));
        let pairs = asked.map(|&(failed, ok)| [failed as f64, failed as f64 + ok as f64]);
        let mut share = Ratio::of_pairs(&Vec::from_iter(pairs), &Metric::Errors, looks)?;
        share.interval = share.interval.map(|(low, high)| (low, high.min(1.0)));
        Some(share)
    }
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
    let balanced = Vec::from_iter(balanced.map(|trial| trial.values));
    let (low, high) = match Ratio::of_pairs(&balanced, metric, looks) {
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
