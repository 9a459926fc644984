//! The ratio of values that were measured in pairs, and its interval by Student's t.
//!
//! If a coin decided which of a pair came first, then without a real difference each pair's difference is as likely to be
//! positive as negative, whatever the machine did meanwhile. Student's t keeps its error rate for such differences, also when they
//! are far from normal. So noise needs no veto: it widens the interval, and cannot move it to one side.

use std::collections::BTreeMap;

use super::few::limited;
use super::student::{critical_value, moments};
use super::{Looks, Ratio};
use crate::metric::Metric;

/// In a geometric mean, a pair in which one side was not served at all counts as this factor. The true factor is infinite,
/// and would leave no interval.
pub(super) const OUTAGE_FACTOR: f64 = 100.0;

/// A value and what it is compared with.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Pair {
    /// The value with the fault, or of the candidate.
    pub(crate) value: f64,
    /// The value without the fault, or of the reference.
    pub(crate) reference: f64,
    /// Pairs of one group were measured on the same running servers, and may share an error.
    pub(crate) group: u32,
}

/// How the pairs are averaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Average {
    /// The sum of the values divided by the sum of the references. It suits throughput, because a stall counts with its
    /// full cost, whereas a median would overlook a stall that hits less than half of the pairs.
    OfTotals,
    /// The geometric mean of the pairs' ratios. For latencies, which vary by factors.
    Geometric,
}

impl Ratio {
    /// Computes the ratio of paired values, with an interval if there are at least two pairs.
    /// Returns `None` if nothing can be compared.
    pub(crate) fn of_pairs(pairs: &[Pair], average: Average, looks: Looks) -> Option<Ratio> {
        let ratio = |pair: &Pair| pair.value / pair.reference;
        let compared: Vec<Pair> = pairs
            .iter()
            .filter(|pair| !ratio(pair).is_nan())
            .copied()
            .collect();
        let ratios = || compared.iter().map(ratio);
        let range = (ratios().reduce(f64::min)?, ratios().reduce(f64::max)?);
        let error = looks.error();
        let (median, interval) = match average {
            Average::OfTotals => of_totals(&compared, error)?,
            Average::Geometric => geometric(&compared, error),
        };
        Some(Ratio {
            interval: interval.map(|ends| limited(ends, range, compared.len())),
            range,
            count: compared.len(),
            not_compared: pairs.len() - compared.len(),
            ..Ratio::single(median)
        })
    }

    /// The ratio of independent values, each with its reference.
    pub(crate) fn of_values(
        values: impl Iterator<Item = (f64, f64)>,
        metric: &Metric,
        looks: Looks,
    ) -> Option<Ratio> {
        let pairs = Vec::from_iter(values.map(|(value, reference)| Pair {
            value,
            reference,
            group: 0,
        }));
        let average = match metric {
            Metric::Throughput | Metric::Errors => Average::OfTotals,
            _ => Average::Geometric,
        };
        Ratio::of_pairs(&pairs, average, looks)
    }

    /// The share of failed requests, from the failures and the successes of each window or trial.
    pub(crate) fn of_failures(counts: &[(u64, u64)], looks: Looks) -> Option<Ratio> {
        let pair = |&(failed, ok): &(u64, u64)| Pair {
            value: failed as f64,
            reference: failed as f64 + ok as f64,
            group: 0,
        };
        let pairs = Vec::from_iter(counts.iter().filter(|counts| **counts != (0, 0)).map(pair));
        let mut share = Ratio::of_pairs(&pairs, Average::OfTotals, looks)?;
        share.interval = share.interval.map(|(low, high)| (low, high.min(1.0)));
        Some(share)
    }
}

type Estimate = (f64, Option<(f64, f64)>);

/// The interval is that of the logarithm of the ratio, by the delta method.
fn of_totals(pairs: &[Pair], error: f64) -> Option<Estimate> {
    let mean = |side: fn(&Pair) -> f64| pairs.iter().map(side).sum::<f64>() / pairs.len() as f64;
    let (value, reference) = (mean(|pair| pair.value), mean(|pair| pair.reference));
    let ratio = Some(value / reference).filter(|ratio| ratio.is_finite())?;
    if ratio == 0.0 {
        return Some((0.0, (pairs.len() > 1).then_some((0.0, 0.0))));
    }
    let influence = |pair: &Pair| (pair.group, pair.value / value - pair.reference / reference);
    let half = half_width(&Vec::from_iter(pairs.iter().map(influence)), error);
    Some((
        ratio,
        half.map(|half| (ratio / half.exp(), ratio * half.exp())),
    ))
}

fn geometric(pairs: &[Pair], error: f64) -> Estimate {
    let log = |pair: &Pair| match (pair.value / pair.reference).ln() {
        log if log.is_finite() => (pair.group, log),
        log => (pair.group, OUTAGE_FACTOR.ln().copysign(log)),
    };
    let logs: Vec<(u32, f64)> = pairs.iter().map(log).collect();
    let mean = logs.iter().map(|(_, log)| log).sum::<f64>() / logs.len() as f64;
    let interval = half_width(&logs, error).map(|half| ((mean - half).exp(), (mean + half).exp()));
    let not_served = pairs.iter().filter(|pair| pair.value.is_infinite()).count();
    if 2 * not_served > pairs.len() {
        (f64::INFINITY, interval.map(|(low, _)| (low, f64::INFINITY)))
    } else {
        (mean.exp(), interval)
    }
}

/// Half the width of the interval of the mean of values, each with its group.
///
/// The values of a group may share an error, so each of several groups counts as a single value.
fn half_width(values: &[(u32, f64)], error: f64) -> Option<f64> {
    let mut groups: BTreeMap<u32, (f64, f64)> = BTreeMap::new();
    for (group, value) in values {
        let (size, sum) = groups.entry(*group).or_default();
        (*size, *sum) = (*size + 1.0, *sum + value);
    }
    let independent = match groups.len() {
        1 => Vec::from_iter(values.iter().map(|(_, value)| *value)),
        _ => Vec::from_iter(groups.values().map(|(size, sum)| sum / size)),
    };
    let (count, (_, variance)) = (independent.len() as f64, moments(&independent)?);
    Some(critical_value(error, count - 1.0) * (variance / count).sqrt())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values: &[(u32, f64)], average: Average) -> Ratio {
        let pair = |&(group, value): &(u32, f64)| Pair {
            value,
            reference: 100.0,
            group,
        };
        let pairs: Vec<Pair> = values.iter().map(pair).collect();
        Ratio::of_pairs(&pairs, average, Looks::Once).unwrap()
    }

    #[test]
    fn a_geometric_mean_has_the_interval_of_the_textbook() {
        let ratio = of(
            &[(1, 100.0 / 1.1), (1, 100.0), (1, 110.0)],
            Average::Geometric,
        );
        let half = 4.303 * 1.1_f64.ln() / 3_f64.sqrt();
        let (low, high) = ratio.interval.unwrap();
        assert!((ratio.estimate - 1.0).abs() < 1e-9, "{ratio:?}");
        assert!(
            (high.ln() - half).abs() < 1e-3 && (low * high - 1.0).abs() < 1e-9,
            "{ratio:?}"
        );
        assert_eq!(of(&[(1, 80.0)], Average::Geometric).interval, None);
    }

    #[test]
    fn averages_reflect_stalls_in_a_minority_of_pairs() {
        let mut values = vec![(1, 100.0); 7];
        values.extend([(1, 0.0); 3]);
        assert!((of(&values, Average::OfTotals).estimate - 0.7).abs() < 1e-9);
        values[7..].fill((1, f64::INFINITY));
        assert!(of(&values, Average::Geometric).estimate > 3.0);
        values[1..].fill((1, f64::INFINITY));
        let ratio = of(&values, Average::Geometric);
        assert!(
            ratio.estimate.is_infinite() && ratio.interval.unwrap().0 > 10.0,
            "{ratio:?}"
        );
    }

    #[test]
    fn many_pairs_do_not_make_up_for_trials_that_disagree() {
        let values = |groups: u32| -> Vec<(u32, f64)> {
            let value = |index: u32| f64::from(70 + 15 * (index % 3) + index % 2);
            (0..60)
                .map(|index| (index % groups, value(index)))
                .collect()
        };
        let (low, high) = of(&values(1), Average::OfTotals).interval.unwrap();
        assert!(low > 0.8 && high < 0.9, "{low} {high}");
        let (low, high) = of(&values(3), Average::OfTotals).interval.unwrap();
        assert!(low <= 0.7 && high > 1.0, "{low} {high}");
    }
}
