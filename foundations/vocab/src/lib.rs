//! The vocabulary of depbench, used everywhere (code, files, messages):
//!
//! - [`units`]: quantities that carry their unit ([`units::Share`], [`units::Bytes`], …);
//! - [`ids`]: names that cannot be mixed up (node, role, phase, cell, trial, run);
//! - [`time`]: wall-clock labels and monotonic measurements, kept together;
//! - [`numbers`]: medians, and rounding for display;
//! - [`problem`]: what is wrong with an input, where, and what was expected;
//! - [`terminal`]: output in which the text of others cannot act as control characters;
//! - [`placeholders`]: values that are filled into texts of the experiment file.

pub mod ids;
pub mod io;
pub mod numbers;
pub mod placeholders;
pub mod problem;
pub mod terminal;
pub mod time;
pub mod units;
