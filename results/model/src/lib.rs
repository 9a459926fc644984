//! A model of stores and machines whose truth is known, for measuring how often verdicts are wrong.
//!
//! A [`Simulation`] runs a [`Store`] on a [`Machine`] in virtual time. Each trial gives a [`Recording`], which the real code judges.
#![expect(clippy::unwrap_used, reason = "a test may fail anywhere")]

pub mod fixture;
mod harm;
mod machine;
mod recording;
mod simulation;
mod store;
mod tick;

pub use harm::Harm;
pub use machine::Machine;
pub use recording::{Recording, analyse, plain_value};
pub use simulation::Simulation;
pub use store::{Start, Store};
pub use tick::RequestSlice;

fn setting(name: &str) -> Option<u64> {
    Some(std::env::var(name).ok()?.parse().expect(name))
}

/// The seed that `DEPBENCH_SEED` asks to replay and print.
pub fn replayed_seed() -> Option<u64> {
    setting("DEPBENCH_SEED")
}

/// The seeds to run. `DEPBENCH_SEEDS` sets their number, and `DEPBENCH_FROM` the first one.
pub fn seeds(default: u64) -> std::ops::Range<u64> {
    let first = setting("DEPBENCH_FROM").unwrap_or(0);
    replayed_seed().map_or(
        first..first + setting("DEPBENCH_SEEDS").unwrap_or(default),
        |seed| seed..seed + 1,
    )
}
