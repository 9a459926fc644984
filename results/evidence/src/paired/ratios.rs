//! The ratio of a metric in the pairs of windows.

use records::Ops;

use super::WindowLog;
use super::pool::Pool;
use super::sample::Sample;
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio, limited};

/// A fault-free window that served no request makes the faults look milder. One such pair in this many is tolerated as
/// a stall of the machine, but more prevent a bound from holding.
const PAIRS_PER_STALL: usize = 20;

impl WindowLog {
    /// Returns the ratio of the pooled windows with the faults to the pooled windows without.
    pub fn paired_ratio(&self, metric: &Metric, ops: Ops) -> Option<Ratio> {
        let (pairs, looks) = (self.pairs(), Looks::of(self.sequential));
        let samples = pairs
            .iter()
            .map(|pair| pair.spans.map(|span| Sample::of(self.between(span), ops)));
        let samples = Vec::from_iter(samples);
        let ratio = match metric {
            Metric::Errors => return failed_share(samples.iter().map(|[fault, _]| fault), looks),
            Metric::Throughput if ops == Ops::All => {
                let values = pairs.iter().map(|pair| (pair.fault.rps, pair.free.rps));
                Ratio::of_values(values, metric, looks)?
            }
            _ => {
                let value = |sample| Some(Pool::new([sample], metric)?.value);
                let values = samples
                    .iter()
                    .filter_map(|[fault, free]| value(fault).zip(value(free)));
                let of_windows = Ratio::of_values(values, metric, looks)?;
                if metric.more_is_better() {
                    of_windows
                } else {
                    pooled(&samples, metric, looks, of_windows)?
                }
            }
        };
        let stalls = pairs.iter().filter(|pair| pair.free.n == 0).count();
        Some(Ratio {
            not_compared: if stalls * PAIRS_PER_STALL > pairs.len() {
                stalls
            } else {
                0
            },
            ..ratio
        })
    }
}

fn pooled(
    samples: &[[Sample<'_>; 2]],
    metric: &Metric,
    looks: Looks,
    of_windows: Ratio,
) -> Option<Ratio> {
    let [fault, free] =
        [0, 1].map(|side| Pool::new(samples.iter().map(|pair| &pair[side]), metric));
    let (fault, free) = (fault?, free.filter(|free| free.value.is_normal())?);
    let (estimate, count) = (fault.value / free.value, samples.len());
    let interval = (count > 1).then(|| fault.paired_interval(&free, looks.error()));
    let (least, most) = of_windows.range;
    let range = (least.min(estimate), most.max(estimate));
    Some(Ratio {
        estimate,
        // The tails of short windows rest on too few requests to limit that of all.
        interval: interval.map(|ends| {
            if metric.is_tail() {
                ends
            } else {
                limited(ends, range, count)
            }
        }),
        range,
        ..of_windows
    })
}

pub(super) fn failed_share<'s, 'a: 's>(
    samples: impl Iterator<Item = &'s Sample<'a>>,
    looks: Looks,
) -> Option<Ratio> {
    let counts: Option<Vec<_>> = samples
        .map(|sample| sample.failed.map(|_| (sample.not_served, sample.ok)))
        .collect();
    Ratio::of_failures(&counts?, looks)
}
