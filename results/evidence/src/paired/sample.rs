//! Adds up the requests of one window, or of one second.

use std::time::Duration;

use records::{Ops, RequestSlice, SparseLatency, WindowSummary};

use super::pool::Pool;
use crate::metric::Metric;
use crate::timeline::unanswered;

/// The requests of a stretch of time. They share the noise of that time, so statistics treat them as one observation.
#[derive(Debug, Clone, Default)]
pub(super) struct Sample<'a> {
    pub(super) seconds: f64,
    /// The number of successful requests that ended in the period.
    pub(super) ok: u64,
    /// The requests that failed or were never sent, if that is known.
    pub(super) failed: Option<u64>,
    /// The requests that count as slower than any other.
    pub(super) not_served: u64,
    pub(super) latencies: Vec<&'a SparseLatency>,
    /// The number of requests whose latency is known, and the sum of their latencies in milliseconds.
    pub(super) timed: (u64, f64),
    /// The total time spent in requests that timed out, in milliseconds.
    pub(super) timed_out: f64,
}

impl<'a> Sample<'a> {
    pub(super) fn of(slices: &'a [RequestSlice], ops: Ops) -> Sample<'a> {
        let mut sample = Sample {
            failed: Some(0),
            ..Sample::default()
        };
        let (mut up, mut silence) = (Duration::ZERO, Duration::ZERO);
        for moment in by_start(slices) {
            let before = sample.ok;
            for slice in moment {
                if ops == Ops::All || ops == slice.op {
                    sample.add(slice);
                }
            }
            sample.seconds += moment[0].length.as_secs_f64();
            if sample.ok > before {
                (up, silence) = (up + moment[0].length.duration(), Duration::ZERO);
            } else {
                silence += moment[0].length.duration();
            }
        }
        sample.not_served = sample
            .failed
            .unwrap_or(0)
            .max(unanswered(sample.ok, up, silence));
        sample
    }

    /// One sample for each second or shorter slice.
    pub(super) fn each(slices: &'a [RequestSlice], ops: Ops) -> impl Iterator<Item = Sample<'a>> {
        by_start(slices).map(move |moment| Sample::of(moment, ops))
    }

    fn add(&mut self, slice: &'a RequestSlice) {
        self.ok += slice.ok;
        self.timed_out += slice.timed_out;
        let failed = self.failed.zip(slice.errors);
        self.failed = failed.map(|(sum, errors)| sum + errors + slice.dropped.unwrap_or(0));
        let (count, total) = match (slice.latencies.count(), slice.mean) {
            (0, Some(mean)) => (slice.ok, mean * slice.ok as f64),
            (0, None) => (0, 0.0),
            (count, _) => {
                self.latencies.push(&slice.latencies);
                (count, slice.latencies.total_ms())
            }
        };
        self.timed = (self.timed.0 + count, self.timed.1 + total);
    }
}

fn by_start(slices: &[RequestSlice]) -> impl Iterator<Item = &[RequestSlice]> {
    slices.chunk_by(|slice, next| slice.start == next.start)
}

/// Summarises the slices of a window; `None` if it has none.
pub fn summarise_window(slices: &[RequestSlice]) -> Option<WindowSummary> {
    let covered: Duration = by_start(slices)
        .map(|moment| moment[0].length.duration())
        .sum();
    let sample = Sample::of(slices, Ops::All);
    let value = |metric| Some(Pool::new(vec![&sample], &metric)?.value);
    let (count, total) = sample.timed;
    (!covered.is_zero()).then(|| WindowSummary {
        n: sample.ok,
        errors: slices.iter().map(|slice| slice.errors).sum(),
        dropped: slices.iter().map(|slice| slice.dropped).sum(),
        covered: covered.into(),
        rps: sample.ok as f64 / covered.as_secs_f64(),
        mean: (count > 0).then(|| total / count as f64),
        p99: p99_ms(&sample.latencies),
        p50_of_all: value(Metric::P50),
        p99_of_all: value(Metric::P99),
    })
}

/// The 99th percentile of successful requests; `None` if there are none.
pub fn p99_ms(parts: &[&SparseLatency]) -> Option<f64> {
    let count: u64 = parts.iter().map(|part| part.count()).sum();
    let micros = SparseLatency::pooled_at_rank(parts, (count * 99).div_ceil(100))?;
    Some(f64::from(micros) / 1000.0)
}
