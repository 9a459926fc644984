//! Tests of the files and statistics of made-up runs, whose numbers are known.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod answer;
mod comparisons;
mod crashes;
mod diagnosis;
mod estimates;
mod files;
mod headlines;
mod hostile;
mod interference;
mod objectives;
mod operations;
mod served;
mod statistics;

mod unreported;

use model::fixture as support;
