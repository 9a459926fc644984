//! Tests of the faults, most of them against the real kernel.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod availability;
mod common;
mod cpu;
mod crash;
mod disk;
mod disk_latency;
mod foreign;
mod group_gone;
mod kill;
mod memory;
mod net_agreement;
mod net_cut;
mod net_delay;
mod net_direction;
mod net_impair;
mod net_overflow;
mod net_place;
mod new_processes;
mod pause;
mod refused;
mod spec_read;
mod spec_refused;
