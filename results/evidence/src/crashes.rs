//! The trials of a cell in which a member ended by itself after a fault was injected.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How often the system of a cell crashed under its faults.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crashes {
    /// The number of trials that crashed.
    pub count: usize,
    /// The number of trials that crashed or are valid. The others say nothing about the system.
    pub of: usize,
    /// The line of output that explains the first crash. It comes from the member's program, and must be escaped.
    pub last_words: String,
}

impl Crashes {
    /// Returns a description such as `crashed, 3 of 3: panic: no pilot`.
    pub fn with_last_words(&self) -> String {
        format!("{self}: {}", self.last_words)
    }
}

impl fmt::Display for Crashes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "crashed, {} of {}", self.count, self.of)
    }
}
