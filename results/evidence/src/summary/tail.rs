//! Tail latencies that weight each second equally. The p99 of a whole phase weights requests equally, so one bad second
//! decides it in an open loop, and hardly counts in a closed loop, which sends few requests then.

use records::{Latency, SparseLatency};
use vocab::numbers::{MedianRange, quantile};

use super::Quantiles;
use crate::timeline::TimeSlot;

/// Tail latencies of all requests in milliseconds. `T` is a number for one trial, and a [`MedianRange`] for several.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct SteadyTail<T = f64> {
    /// The median of the p99 of each second.
    pub median: T,
    /// The 95th percentile of the p99 of each second.
    pub p95: T,
    /// The p99 if the requests of each second together weigh the same.
    pub time_weighted: T,
}

impl SteadyTail {
    /// The tail of a phase with an outage, which a median of seconds would hide.
    pub(crate) const NOT_SERVED: SteadyTail = SteadyTail {
        median: f64::INFINITY,
        p95: f64::INFINITY,
        time_weighted: f64::INFINITY,
    };
}

impl SteadyTail<MedianRange> {
    pub(crate) fn over(trials: &[SteadyTail]) -> Option<SteadyTail<MedianRange>> {
        let over = |pick: fn(&SteadyTail) -> f64| MedianRange::of(trials.iter().map(pick));
        Some(SteadyTail {
            median: over(|tail| tail.median)?,
            p95: over(|tail| tail.p95)?,
            time_weighted: over(|tail| tail.time_weighted)?,
        })
    }
}

/// Accumulates the seconds of a phase.
#[derive(Debug, Clone, Default)]
pub(crate) struct TailBuilder {
    p99s: Vec<f64>,
    /// The latencies, each weighted by the length of its slot in nanoseconds divided by the slot's number of requests.
    weighted: Latency,
    weight_not_served: u64,
}

impl TailBuilder {
    pub(crate) fn add(&mut self, slot: &TimeSlot, latency: &SparseLatency) {
        let failed = slot.failed();
        let nanos = slot.length.duration().as_nanos() as u64;
        // A second without any request is either chance or part of an outage.
        let Some(weight) = nanos.checked_div(latency.count().saturating_add(failed)) else {
            return;
        };
        self.p99s.extend(latency.quantile_ms(0.99, failed));
        self.weight_not_served = self.weight_not_served.saturating_add(failed * weight);
        latency.add_weighted_to(&mut self.weighted, weight);
    }

    pub(crate) fn finish(mut self) -> Option<SteadyTail> {
        self.p99s.sort_by(f64::total_cmp);
        Some(SteadyTail {
            median: quantile(&self.p99s, 0.5)?,
            p95: quantile(&self.p99s, 0.95)?,
            time_weighted: Quantiles::one(&self.weighted, self.weight_not_served, 0.99),
        })
    }
}
