//! The measurement names in YCSB's status lines and latency logs.

use records::Ops;

use super::names::{is_counted_already, is_failure, kind};

/// YCSB's prefix for an operation whose latencies count from the moment it was due (`measurement.interval=both`).
const FROM_DUE_TIME: &str = "Intended-";

/// YCSB's prefix for the names in the first half of `hdrhistogram+raw` and `hdrhistogram+histogram`.
pub(super) const COMBINED: &str = "Hdr";

/// A parsed YCSB measurement name, such as `READ`, `Intended-READ` or `UPDATE-FAILED`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Measurement<'a> {
    /// The name without its prefixes and suffixes.
    pub(super) op: &'a str,
    pub(super) ops: Ops,
    pub(super) outcome: YcsbOutcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum YcsbOutcome {
    Ok,
    /// A second measurement of the successful operations, with latencies from their due times.
    OkFromDueTime,
    /// Failed operations. This includes `-NOT_FOUND` and other statuses if YCSB is configured to list them.
    Failed,
    /// A binding's own kind of failure, or one more measurement of operations that succeeded.
    Unknown,
}

impl Measurement<'_> {
    /// Returns `None` if `name` is not an operation on the store, or is already counted under other names.
    pub(super) fn of(name: &str) -> Option<Measurement<'_>> {
        let name = name.strip_prefix(COMBINED).unwrap_or(name);
        let (plain, from_due_time) = match name.strip_prefix(FROM_DUE_TIME) {
            Some(plain) => (plain, true),
            None => (name, false),
        };
        let op = plain.split('-').next().unwrap_or(plain);
        let outcome = match (is_failure(plain), op == plain, from_due_time) {
            _ if is_counted_already(plain) => return None,
            (false, true, true) => YcsbOutcome::OkFromDueTime,
            (_, _, true) => return None,
            (true, _, false) => YcsbOutcome::Failed,
            (false, true, false) => YcsbOutcome::Ok,
            (false, false, false) => YcsbOutcome::Unknown,
        };
        let ops = kind(op);
        (ops != Ops::All).then_some(Measurement { op, ops, outcome })
    }

    /// Whether this measures the operations of `other` once more, from the moment they were due.
    pub(super) fn is_from_due_time_of(self, other: Measurement<'_>) -> bool {
        self.outcome == YcsbOutcome::OkFromDueTime && self.op == other.op
    }
}
