use std::collections::BTreeMap;

use records::{LatencyFigures, Ops};

use super::names::kind;

/// The result of parsing a batch of status lines.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct ParsedLines {
    pub(super) statuses: Vec<OperationStatus>,
    /// The reason why these numbers must not count in a phase, with a remedy. In messages, the text follows the program's name.
    pub(super) objection: Option<String>,
}

/// The numbers in a status line for one kind of operation.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct OperationStatus {
    /// The program's name for these operations. Cumulative totals are tracked by this name.
    pub(super) name: String,
    /// The corresponding kind of operation in depbench.
    pub(super) ops: Ops,
    /// Operations that succeeded.
    pub(super) ok: Amount,
    /// Operations that failed, if the program reports them.
    pub(super) errors: Option<Amount>,
    /// Latencies since the line before.
    pub(super) latency: LatencyFigures,
}

impl OperationStatus {
    /// The status of the operations that a program calls `name`, without their latencies.
    pub(super) fn new(name: &str, ok: Amount, errors: Option<Amount>) -> OperationStatus {
        OperationStatus {
            name: name.to_owned(),
            ops: kind(name),
            ok,
            errors,
            latency: LatencyFigures::default(),
        }
    }

    /// Sets the mean latency in milliseconds.
    pub(super) fn with_mean(mut self, mean: Option<f64>) -> OperationStatus {
        self.latency.mean = mean;
        self
    }
}

/// How many of these statuses have each name.
pub(super) fn lines_by_name(statuses: &[OperationStatus]) -> BTreeMap<&str, u32> {
    let mut lines = BTreeMap::new();
    for status in statuses {
        *lines.entry(status.name.as_str()).or_default() += 1;
    }
    lines
}

/// A number of operations.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Amount {
    /// The count since the previous line.
    New(f64),
    /// The count since the program started.
    Total(f64),
    /// The rate per second since the previous line.
    Rate(f64),
}

impl Amount {
    /// Returns whether the amount is above zero.
    pub(super) fn is_some(self) -> bool {
        let (Amount::New(amount) | Amount::Total(amount) | Amount::Rate(amount)) = self;
        amount > 0.0
    }
}
