//! Test support for replicas that run in a simulation.

mod client;
mod cluster;
mod draw;
mod faults;
mod life;
mod marks;
mod mistakes;
pub mod operator;
pub mod pipelines;
mod rebuild;
mod request;
mod seeds;
pub mod sessions;
mod traffic;

pub use client::{Client, ClientOptions, History, SimOutcome, value_of};
pub use cluster::{Setup, SimCluster, client_address, peer_address};
pub use draw::{any_magnitude, pick};
pub use faults::{FaultOptions, Moments, OwnFault, RandomFaults};
pub use life::{Counts, Life};
pub use marks::marks_in;
pub use mistakes::{CarelessSetup, MISTAKES};
pub use rebuild::{Rebuilds, salvage, stored_number};
pub use request::{ask, exchange};
pub use seeds::{check_seeds, first_violation, outcome};
pub use traffic::Traffic;
