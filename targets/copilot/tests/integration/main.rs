//! Tests of DepFast-Copilot, in simulation and as real processes.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod explore;
mod processes;
mod simulation;
mod validation;

/// The program uses this allocator too. With the system's, simulations would spend up to 40 % of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
