//! How often a measurement is looked at before it ends.
//!
//! Checking a 95 % interval after every value, and stopping at a favourable one, is wrong far more often than once in twenty.
//! A measurement that may stop early is therefore judged at most three times, and these looks share the chance of error.

/// The accepted probability that an interval misses the true value.
const ERROR_PROBABILITY: f64 = 0.05;

/// When a ratio is judged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Looks {
    /// At the end of a measurement whose length was fixed beforehand.
    Once,
    /// Up to three times, in a measurement that may stop early.
    Three,
}

impl Looks {
    /// A `sequential` measurement is one that may stop early.
    pub fn of(sequential: bool) -> Looks {
        if sequential {
            Looks::Three
        } else {
            Looks::Once
        }
    }

    /// Returns the probability with which each interval may miss the true value.
    pub fn error(self) -> f64 {
        match self {
            Looks::Once => ERROR_PROBABILITY,
            Looks::Three => ERROR_PROBABILITY / 3.0,
        }
    }
}
