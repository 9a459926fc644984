//! The requests of a trial with paired windows, in pieces from which any windows can be pooled.

use vocab::time::TrialTime;
use vocab::units::Span;

use super::{Interval, Latency, Ops, SparseLatency};

/// The requests of one kind in about a second or less of the baseline, or of the measured part of a window.
#[derive(Debug, Clone, PartialEq)]
pub struct RequestSlice {
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the slice.
    pub length: Span,
    /// The kind of operation.
    pub op: Ops,
    /// The number of successful requests that *ended* in the slice, which gives the throughput.
    pub ok: u64,
    /// The number of failed requests; `None` if the load program does not report them.
    pub errors: Option<u64>,
    /// The number of requests of an open loop that were never sent; `None` if the load program does not report them.
    pub dropped: Option<u64>,
    /// The latencies of the successful requests that *began* in the slice.
    pub latencies: SparseLatency,
    /// The mean latency in milliseconds, if a load program reported that instead of a distribution.
    pub mean: Option<f64>,
    /// The total time spent in requests that timed out, in milliseconds.
    pub timed_out: f64,
    /// How much fixed work the servers' machine did in a second of CPU time, if that was measured.
    pub cpu_speed: Option<f64>,
}

impl RequestSlice {
    /// Creates a slice from the requests that ended in an interval.
    pub fn of<L>(interval: &Interval<L>, latency: &Latency) -> RequestSlice {
        RequestSlice {
            start: interval.start,
            length: interval.length,
            op: interval.op,
            ok: interval.ok,
            errors: interval.known_errors(),
            dropped: interval.known_dropped(),
            latencies: latency.into(),
            mean: interval.figures.mean,
            timed_out: 0.0,
            cpu_speed: None,
        }
    }

    /// Returns the end time.
    pub fn end(&self) -> TrialTime {
        self.start.plus(self.length)
    }

    /// Returns the moment halfway through the slice.
    pub fn middle(&self) -> TrialTime {
        self.start.plus(Span::from(self.length.duration() / 2))
    }

    /// Merges the following slice into this one.
    pub fn extend(&mut self, next: &RequestSlice) {
        self.length = (self.length.duration() + next.length.duration()).into();
        self.ok += next.ok;
        self.timed_out += next.timed_out;
        self.errors = self.errors.zip(next.errors).map(|(own, next)| own + next);
        self.dropped = self.dropped.zip(next.dropped).map(|(own, next)| own + next);
        self.latencies.merge(&next.latencies);
    }
}
