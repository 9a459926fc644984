//! Tests that what any release has stored still opens, and that the interface of version 0.6.0 and later still works.
//!
//! Each folder in `tests/released` is the record of one release, which `scripts/pin-release.sh` has made with its program.

mod commands;
mod experiments;
mod fixtures;
mod formats;
mod groups;
mod new_results;
mod removed;
mod stored_results;
mod stores;
