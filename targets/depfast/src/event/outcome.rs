//! How a wait ended.

use std::fmt;

/// How a wait on an event ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The event was triggered: enough members accepted, or the required parts were triggered.
    Ready,
    /// The event can never be triggered, because too many members refused or too many parts failed.
    Fail,
    /// The event was not decided in time.
    Timeout,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ready => "ready",
            Self::Fail => "fail",
            Self::Timeout => "timeout",
        })
    }
}
