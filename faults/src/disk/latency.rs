//! How long a disk fault delays operations, and which backend can do so accurately.

use std::fmt;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::units::Span;

/// The backend that delays operations.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum DelayedBy {
    /// Uses dm-delay if the node has it and its timers are precise enough, and otherwise FUSE.
    #[default]
    Auto,
    /// A kernel device below the file system. The node must have its own disk.
    DmDelay,
    /// A file system that is mounted over the server's data directory.
    Fuse,
}

impl fmt::Display for DelayedBy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DelayedBy::Auto => "auto",
            DelayedBy::DmDelay => "dm-delay",
            DelayedBy::Fuse => "fuse",
        })
    }
}

/// How long a chosen operation is held back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Hold {
    For(Span),
    UntilCleared,
}

impl Hold {
    pub(crate) const NONE: Hold = Hold::For(Span::ZERO);
}

impl Default for Hold {
    fn default() -> Hold {
        Hold::NONE
    }
}

/// The combined requirements of all the faults of a run that delay a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LatencyNeeds {
    /// The backend that a fault requires, or `Auto`.
    pub by: DelayedBy,
    /// The shortest requested delay.
    pub shortest: Span,
    /// The longest requested delay.
    pub longest: Span,
}

impl LatencyNeeds {
    /// Returns whether a node with this timer tick should use the `dm-delay` device, if that is available.
    pub fn prefers_device(self, tick: Span) -> bool {
        match self.by {
            DelayedBy::DmDelay => true,
            DelayedBy::Fuse => false,
            DelayedBy::Auto => {
                is_accurate_at_tick(tick, self.shortest) && is_accurate_at_tick(tick, self.longest)
            }
        }
    }
}

/// Rounding to a tick of this length stays within the absolute tolerance of `disk.latency`.
const MAX_NEGLIGIBLE_TICK: Duration = Duration::from_millis(1);

/// One tick in this many is 5 %, the relative tolerance of `disk.latency`.
const MIN_DELAY_TICKS: u32 = 20;

/// From this many ticks on, the timer wheel rounds to multiples of eight ticks.
const COARSE_TIMER_TICKS: u32 = 63;

/// Returns whether a delay stays within 1 ms or 5 % of the request when it is rounded to the kernel's timer tick. If
/// this holds for two delays, it holds for all delays between them.
pub(crate) fn is_accurate_at_tick(tick: Span, delay: Span) -> bool {
    let (tick, delay) = (tick.duration(), delay.duration());
    let fine = tick <= MAX_NEGLIGIBLE_TICK || tick * MIN_DELAY_TICKS <= delay;
    fine && delay < tick * COARSE_TIMER_TICKS
}
