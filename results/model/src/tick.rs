//! The requests of a simulated store in one tick.

use records::{Ops, SparseLatency};
use vocab::time::TrialTime;
use vocab::units::Span;

/// The requests of one kind that ended in a tick.
#[derive(Debug, Clone, PartialEq)]
pub struct RequestSlice {
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the tick.
    pub length: Span,
    /// The kind of operation.
    pub op: Ops,
    /// The number of successful requests.
    pub ok: u64,
    /// The number of failed requests.
    pub errors: u64,
    /// The latencies of the successful requests.
    pub latencies: SparseLatency,
}

impl RequestSlice {
    /// Returns the end time.
    pub fn end(&self) -> TrialTime {
        self.start.plus(self.length)
    }
}
