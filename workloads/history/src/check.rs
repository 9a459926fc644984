use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::minimize::minimize;
use crate::operation::{Input, Operation};
use crate::zones::contradiction;

/// Whether a history is linearizable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Linearizability {
    /// The history is linearizable.
    Ok,
    /// The history is not linearizable.
    Violated(Violation),
    /// A value was written to a key twice, so a read of it does not name its write.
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
pub fn check(history: &[Operation]) -> Linearizability {
    let mut keys: BTreeMap<u64, Vec<Operation>> = BTreeMap::new();
    for operation in history {
        keys.entry(operation.key).or_default().push(*operation);
    }
    let mut undecided = Vec::new();
    for (key, operations) in keys {
        if !has_distinct_writes(&operations) {
            undecided.push(key);
        } else if let Some(found) = contradiction(&operations) {
            let mut operations = minimize(found);
            operations.sort_by_key(|operation| (operation.invoked, operation.returned));
            return Linearizability::Violated(Violation { key, operations });
        }
    }
    if undecided.is_empty() {
        Linearizability::Ok
    } else {
        Linearizability::Unknown { keys: undecided }
    }
}

fn has_distinct_writes(operations: &[Operation]) -> bool {
    let mut values = BTreeSet::new();
    operations.iter().all(|operation| match operation.input {
        Input::Write(value) => values.insert(value),
        Input::Read => true,
    })
}
