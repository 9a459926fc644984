//! Locks, ports and folders for tests that share a machine.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod lock;
mod memory;
mod ports;

pub use lock::MachineLock;
pub use memory::folder_in_memory;
pub use ports::reserve_address;
