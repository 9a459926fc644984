//! Judges given trials of model stores. The tests in `harness/tests/files/engine` also let the engine choose the trials.
#![expect(clippy::unwrap_used, reason = "a test may fail anywhere")]

mod baselines;
mod checks;
mod diagnosis;
mod trials;
