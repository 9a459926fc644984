//! Locks and ports for tests that share a machine.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod lock;
mod ports;

pub use lock::MachineLock;
pub use ports::reserve_address;
