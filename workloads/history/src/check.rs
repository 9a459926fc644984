use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::minimize::minimize;
use crate::operation::{Input, Operation, Output};
use crate::search::{Action, SearchResult, Step, search};

/// The maximum number of search steps for each key. A step considers one operation at one position in the order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StepLimit(pub u64);

impl Default for StepLimit {
    /// Allows a few seconds of work in the worst case. A linearizable history needs only a few steps per operation.
    fn default() -> Self {
        StepLimit(20_000_000)
    }
}

/// Whether a history is linearizable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Linearizability {
    /// The history is linearizable.
    Ok,
    /// The history is not linearizable.
    Violated(Violation),
    /// The search reached its step limit without a result.
    Unknown {
        /// The keys that were not decided.
        keys: Vec<u64>,
    },
}

/// Operations on one key that have no valid linearization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The key whose operations have no valid order.
    pub key: u64,
    /// The smallest non-linearizable subset of the history that was found, in the order of invocation.
    pub operations: Vec<Operation>,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no order explains these operations on key {}:", self.key)?;
        for operation in &self.operations {
            write!(f, "\n  {operation}")?;
        }
        Ok(())
    }
}

/// Checks a history for linearizability, treating each key as a separate register that starts empty.
///
/// The order of `history` does not matter. Reads with unknown outcome are left out; a write with unknown outcome may have taken
/// effect at any time after it was invoked, or never. Writes that certainly did not take effect do not belong in a history.
pub fn check(history: &[Operation], budget: StepLimit) -> Linearizability {
    let mut keys: BTreeMap<u64, Vec<Operation>> = BTreeMap::new();
    for operation in history {
        keys.entry(operation.key).or_default().push(*operation);
    }
    let mut undecided = Vec::new();
    for (key, mut operations) in keys {
        operations.sort_by_key(|operation| (operation.invoked, operation.returned));
        let mut left = budget.0;
        match check_key(&operations, &mut left) {
            SearchResult::Linearizable => {}
            SearchResult::OutOfBudget => undecided.push(key),
            SearchResult::NotLinearizable => {
                let operations = minimize(operations, budget.0);
                return Linearizability::Violated(Violation { key, operations });
            }
        }
    }
    if undecided.is_empty() {
        Linearizability::Ok
    } else {
        Linearizability::Unknown { keys: undecided }
    }
}

/// Checks the operations of one key, sorted by `invoked`.
pub(crate) fn check_key(operations: &[Operation], budget: &mut u64) -> SearchResult {
    let steps = steps(operations);
    let written: BTreeSet<u64> = steps.iter().filter_map(Step::written).collect();
    let from_nowhere =
        |step: &Step| matches!(step.action, Action::Read(Some(value)) if !written.contains(&value));
    if steps.iter().any(from_nowhere) {
        return SearchResult::NotLinearizable;
    }
    search(&steps, budget)
}

/// Converts operations to search steps. A write with an unknown outcome is omitted if its value was never read, because any
/// linearization that includes it remains valid without it.
fn steps(operations: &[Operation]) -> Vec<Step> {
    let read: BTreeSet<u64> = operations.iter().filter_map(read_value).collect();
    operations
        .iter()
        .filter_map(|operation| {
            let returned = operation.returned.nanos();
            let (action, returned) = match (operation.input, operation.output) {
                (Input::Write(value), Output::Unknown) if read.contains(&value) => {
                    (Action::Write(value), None)
                }
                (Input::Write(_), Output::Unknown) => return None,
                (Input::Write(value), _) => (Action::Write(value), Some(returned)),
                (Input::Read, Output::Value(value)) => (Action::Read(value), Some(returned)),
                (Input::Read, _) => return None,
            };
            Some(Step {
                action,
                invoked: operation.invoked.nanos(),
                returned,
            })
        })
        .collect()
}

/// The value that a read found.
pub(crate) fn read_value(operation: &Operation) -> Option<u64> {
    match (operation.input, operation.output) {
        (Input::Read, Output::Value(value)) => value,
        _ => None,
    }
}

impl Step {
    fn written(&self) -> Option<u64> {
        match self.action {
            Action::Write(value) => Some(value),
            Action::Read(_) => None,
        }
    }
}
