//! The results of the clients in one phase.

mod tail;

pub use tail::SteadyTail;
pub(crate) use tail::TailBuilder;

use std::sync::Arc;

use records::SparseLatency;
use records::{Latency, Ops};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::units::Span;

use crate::metric::Metric;
use crate::scale::MIN_DUE_REQUESTS;

/// Latency quantiles in milliseconds. `T` is a number for one trial, and a [`MedianRange`] for several.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Quantiles<T = f64> {
    /// The median latency.
    pub p50: T,
    /// 90th percentile.
    pub p90: T,
    /// 95th percentile.
    pub p95: T,
    /// 99th percentile.
    pub p99: T,
    /// 99.9th percentile.
    pub p999: T,
    /// The highest latency.
    pub max: T,
}

impl Quantiles {
    /// The quantiles of a distribution; `None` if it is empty.
    pub(crate) fn of(latency: &Latency) -> Option<Quantiles> {
        (!latency.is_empty()).then(|| Quantiles::of_all(latency, 0))
    }

    /// Computes one quantile of a distribution plus `not_served` requests, which count as infinitely slow.
    pub fn one(latency: &Latency, not_served: u64, quantile: f64) -> f64 {
        let total = latency.count().saturating_add(not_served);
        let rank = ((quantile * total as f64).ceil() as u64).max(1);
        let among_served = (rank as f64 - 0.5) / latency.count() as f64;
        let served = latency.quantile_ms(among_served);
        let served = served.filter(|_| rank <= latency.count());
        served.unwrap_or(f64::INFINITY)
    }

    /// Computes the quantiles of a distribution plus `not_served` requests, which count as infinitely slow.
    pub(crate) fn of_all(latency: &Latency, not_served: u64) -> Quantiles {
        let at = |quantile| Quantiles::one(latency, not_served, quantile);
        Quantiles {
            p50: at(0.50),
            p90: at(0.90),
            p95: at(0.95),
            p99: at(0.99),
            p999: at(0.999),
            max: at(1.0),
        }
    }
}

impl Quantiles<MedianRange> {
    /// Combines the quantiles of several trials; `None` if there are none.
    pub(crate) fn over(trials: impl Iterator<Item = Quantiles>) -> Option<Quantiles<MedianRange>> {
        let trials: Vec<Quantiles> = trials.collect();
        let over = |pick: fn(&Quantiles) -> f64| MedianRange::of(trials.iter().map(pick));
        Some(Quantiles {
            p50: over(|quantiles| quantiles.p50)?,
            p90: over(|quantiles| quantiles.p90)?,
            p95: over(|quantiles| quantiles.p95)?,
            p99: over(|quantiles| quantiles.p99)?,
            p999: over(|quantiles| quantiles.p999)?,
            max: over(|quantiles| quantiles.max)?,
        })
    }
}

/// The clients' results in one phase of one trial.
#[derive(Debug, Clone, PartialEq)]
pub struct PhaseSummary {
    /// The phase that is summarised.
    pub phase: Phase,
    /// The kinds of operation that are included.
    pub ops: Ops,
    /// The number of successful operations.
    pub n: u64,
    /// The number of failed operations. This and the optional fields below are `None` if the load program does not report them.
    pub errors: Option<u64>,
    /// Sent late (open loop).
    pub late: Option<u64>,
    /// Never sent (open loop).
    pub dropped: Option<u64>,
    /// Requests that count as slower than any that was served: they failed, were never sent, or still waited at the end.
    pub not_served: u64,
    /// The time that the counted intervals cover.
    pub covered: Span,
    /// Successful operations per second of the covered time.
    pub rps: f64,
    /// The latencies of successful operations. It is also `None` if none succeeded.
    pub latency: Option<Quantiles>,
    /// The mean latency of successful operations, in milliseconds.
    pub mean: Option<f64>,
    /// The total time spent in requests that timed out, in milliseconds.
    pub timed_out: f64,
    /// The maximum latency of successful operations, in milliseconds.
    pub max: Option<f64>,
    /// The latencies of all requests. A quantile is infinite if it falls on a request that was not served.
    pub of_all: Option<Quantiles>,
    /// The latencies of successful operations, from which further percentiles are read.
    pub distribution: Arc<SparseLatency>,
    /// The tail latencies that weight each second equally. They are set only for all operations together.
    pub tail: Option<SteadyTail>,
    /// How long no client was served, in pauses that are too long to be chance.
    pub downtime: Span,
    /// The length of the pause that lasted until the end of the covered time.
    pub downtime_at_end: Span,
    /// Whether faults were planned for the phase.
    pub faulty: bool,
    /// The time that is excluded because the phase's faults were not active or, if it has none, because earlier faults
    /// still were.
    pub left_out: Span,
    /// The part of the phase that no interval covers, because the lines of a load program were not in step with it.
    pub without_intervals: Span,
    /// Whether the phase can be compared with the baseline. It cannot if it mostly lacked clients, or if the faults
    /// were never active for most of an interval. In the latter case, the numbers cover the whole phase and say nothing
    /// about the faults.
    pub comparable: bool,
}

impl PhaseSummary {
    /// Returns the value of a metric. Latencies are in milliseconds.
    pub fn value(&self, metric: &Metric) -> Option<f64> {
        match metric {
            Metric::Throughput => Some(self.rps),
            Metric::Mean => match self.of_all {
                Some(all) if all.p50.is_infinite() => Some(all.p50),
                _ => Some(self.mean? + self.timed_out / self.n.max(1) as f64),
            },
            Metric::P50 => Some(self.of_all?.p50),
            Metric::P99 => Some(self.of_all?.p99),
            Metric::Max => Some(self.of_all?.max),
            Metric::P99Median => Some(self.tail?.median),
            Metric::P99P95 => Some(self.tail?.p95),
            Metric::P99TimeWeighted => Some(self.tail?.time_weighted),
            Metric::Percentile(_) => {
                let share = self.of_all.and(metric.quantile())?;
                self.distribution.quantile_ms(share, self.not_served)
            }
            Metric::Errors | Metric::Outage | Metric::Recovery | Metric::Trace(_) => None,
        }
    }
}

/// Returns the operations to judge: the total, followed by each kind in a mixed load that is frequent enough.
/// `kinds` has the number of successes of each kind in the baseline.
pub(crate) fn judged_operations(kinds: impl Iterator<Item = (Ops, u64)>) -> Vec<Ops> {
    let kinds = Vec::from_iter(kinds.filter(|(kind, _)| *kind != Ops::All));
    let each = kinds
        .iter()
        .filter(|(_, served)| kinds.len() > 1 && *served as f64 >= MIN_DUE_REQUESTS);
    [Ops::All]
        .into_iter()
        .chain(each.map(|(kind, _)| *kind))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unserved_requests_count_as_infinitely_slow() {
        let mut latency = Latency::new();
        for _ in 0..98 {
            latency.record_micros(1000);
        }
        let all = |not_served| {
            let all = Quantiles::of_all(&latency, not_served);
            (all.p50, all.p99, all.max)
        };
        let never = f64::INFINITY;
        assert_eq!(all(0), (1.0, 1.0, 1.0));
        assert_eq!(all(2), (1.0, never, never));
        assert_eq!(all(98), (1.0, never, never));
        assert_eq!(all(99), (never, never, never));
        assert_eq!(Quantiles::of_all(&Latency::new(), 1).p50, never);
    }
}
