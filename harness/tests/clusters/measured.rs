//! Tests that need a quiet machine. `scripts/test.sh` runs them one at a time, with nothing beside them.

mod causes;
mod experiments;
mod fidelity;
mod schedules;
