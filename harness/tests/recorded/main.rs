//! Judges real runs again from their raw records. The truth about each run is known from how it was set up.
//!
//! A case consists of an experiment in `cases`, its records in `runs`, which `scripts/record-runs.sh` makes, and a test. The
//! comment of the test says what the truth is and why, and its assertions check that. Only then is the output compared with
//! `snapshots`, so accepting new snapshots with `INSTA_UPDATE=always` cannot accept a wrong answer.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod answers;
mod audit;
mod busy_machine;
mod causes;
mod claims;
mod comparisons;
mod expectations;
mod explain;
mod failures;
mod guard;
mod known_bugs;
mod observed;
mod searches;
mod support;
mod systems;
mod test_bed;
mod witnesses;
