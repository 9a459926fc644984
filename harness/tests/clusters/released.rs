//! Tests that everything which a release has offered still works.
//!
//! Each folder in `tests/released` is the record of one release, which `scripts/pin-release.sh` has made with its program.

mod commands;
mod experiments;
mod fixtures;
mod formats;
mod new_results;
mod stored_results;
mod stores;
