//! Clusters, and the agents on their nodes. This crate knows nothing about experiments or statistics.
//!
//! - [`Cluster`]: the controller's interface to nodes and processes, whether they are local or reached over SSH;
//! - [`agent`]: the process on each node, and the protocol that it speaks;
//! - [`compose`]: private copies of a user's Compose project, whose services [`container`] runs;
//! - [`control`]: requests of other commands to a running controller;
//! - [`inject`]: a fault on demand, in a node or an existing process;
//! - [`secrets`]: values that are filled in on the way to a node, and masked in the text that comes back;
//! - [`runtime`]: the asynchronous runtime, and the signals that interrupt it.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod agent;
mod cluster;
pub mod compose;
pub mod container;
pub mod control;
pub mod inject;
pub mod runtime;
pub mod secrets;

pub use cluster::*;
