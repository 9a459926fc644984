//! Runs that need what a quiet machine has: one at a time, and `scripts/test.sh` runs nothing beside them.

mod causes;
mod experiments;
mod fidelity;
mod lasting;
mod schedules;
