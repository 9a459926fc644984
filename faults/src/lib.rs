//! Fail-slow faults on Linux: this crate injects them, proves their effect by measurement, and clears them.
//!
//! Start with [`Fault`], which is one fault on one node and has an example. [`available`] says beforehand whether a node supports a
//! fault and with which [`Backend`]. [`effect()`] and [`residue`] judge the [`probes`] that were read before, during and after it.
//!
//! Each type of fault has one file in `kinds`, with its parameters, backends and proof. The code that changes a node is in
//! `injector`, and builds on `net` and `disk`. Faults that need a running process start one of the [`helpers`]. [`spec`] is the rest
//! of the `faults:` part of an experiment file, and [`presets`] has the faults of the papers.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod applied;
mod available;
mod backend;
pub mod bench;
mod catalog;
mod context;
mod disk;
mod effect;
mod error;
mod fault;
pub mod helpers;
mod injector;
mod kinds;
mod net;
pub mod presets;
pub mod probes;
mod process;
mod reading;
mod restarter;
mod seeded_rng;
mod servers;
pub mod spec;
#[cfg(test)]
mod testing;
mod tolerance;
mod words;

pub use available::{Availability, Candidate, available, candidates};
pub use backend::{Backend, Site, Topology};
pub use catalog::{CatalogEntry, CheckRow, Parameter, check_table};
pub use context::{FaultContext, FaultLink};
pub use disk::latency::{DiskDelay, LatencyDevice, LatencyNeeds};
pub use disk::layer::LatencyLayer;
pub use disk::own_writes;
pub use effect::{Effect, Slack, effect, residue, slack};
pub use error::FaultError;
pub use fault::{Fault, Injected, LEASE_MARGIN};
pub use kinds::{FaultInfo, FaultType, list};
pub use net::flow::{Flow, RemoteHosts, TcpFlow};
pub use net::link_latency::LinkLatency;
pub use process::HelperProgram;
pub use reading::{Probe, Reading};
pub use restarter::{RestartServers, Restarter};
pub use spec::{Count, FaultScope, FaultSpec, Resolve};
pub use tolerance::Tolerance;
pub use words::in_words;
