//! Protocols in a simulated world.

mod client;
mod cluster;
mod faults;
mod life;
mod request;
mod seeds;

pub use client::{Client, ClientOptions, History, SimOutcome};
pub use cluster::{Setup, SimCluster, client_address, peer_address};
pub use faults::RandomFaults;
pub use life::{Counts, Life};
pub use request::{ask, exchange};
pub use seeds::{check_seeds, outcome};
