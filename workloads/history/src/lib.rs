//! Histories of operations on a key-value store, and a linearizability checker for them. A history is linearizable if each
//! operation can be assigned an instant between its call and its response such that every read returns the latest write.
//!
//! ```
//! use depbench_history::{Linearizability, Operation, check};
//! use vocab::time::TrialTime;
//!
//! let at = TrialTime::from_nanos;
//! let history = [
//!     Operation::write(1, 7, 100).took(at(0), at(10)),
//!     Operation::write(2, 7, 200).took(at(20), at(30)),
//!     Operation::read(3, 7, Some(100)).took(at(40), at(50)),
//! ];
//! let Linearizability::Violated(violation) = check(&history) else {
//!     panic!("the read is stale");
//! };
//! assert_eq!(violation.operations.len(), 3);
//! ```
//!
//! The checker uses neither a clock nor random numbers, so it can run inside a deterministic simulation. Written values must be
//! distinct, which makes a search unnecessary: n operations take about n log n steps.

mod anomaly;
mod check;
mod excerpt;
mod minimize;
mod operation;
mod zones;

pub use check::{Linearizability, Violation, check};
pub use excerpt::Excerpt;
pub use operation::{Input, Operation, Output};
