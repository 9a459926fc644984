//! The framework as protocols use it: in simulation, and as a process with real files and sockets.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod blocking;
mod compound;
mod detectors;
mod embedding;
mod events;
mod fairness;
mod faults;
mod graph;
mod handshake;
mod links;
mod membership;
mod promises;
mod quorums;
mod real;
mod serde_messages;
mod services;
mod simulation;
mod stalls;
mod stopped_peer;
mod support;
