//! Measures how often the verdicts on model stores are wrong. `docs/evidence/error-rates.md` has the results.
#![expect(clippy::unwrap_used, reason = "a test may fail anywhere")]

mod baselines;
mod checks;
mod diagnosis;
mod measure;
mod verdicts;
