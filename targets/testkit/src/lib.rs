//! Shared test support for the replication protocols.
//!
//! | module | what it holds |
//! |---|---|
//! | [`sim`] | a simulated group, its clients, random faults, a run over many seeds |
//! | [`process`] | replicas as processes, a blocking client, load with a checked history |
//! | [`reply`] | commands and replies as text |

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

pub mod process;
pub mod reply;
pub mod sim;

use history::{Linearizability, Operation, check};

/// Checks that a history is linearizable, with one register per key.
///
/// # Errors
///
/// Returns a message with the operations that contradict each other.
pub fn expect_linearizable(operations: &[Operation]) -> Result<(), String> {
    match check(operations) {
        Linearizability::Violated(violation) => Err(format!("not linearizable: {violation:?}")),
        Linearizability::Unknown { keys } => Err(format!("values of {keys:?} were written twice")),
        Linearizability::Ok => Ok(()),
    }
}

/// Returns the value of an environment variable, if it is set to a number.
pub fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}
