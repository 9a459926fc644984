//! Simulated clocks with an offset and a drift.

use std::time::Duration;

use crate::time::Instant;

/// How a node's clock differs from the true time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ClockSkew {
    /// The initial offset from the true time.
    pub ahead: Duration,
    /// The clock's rate: 1 is exact, and 1.01 runs 1 % fast.
    pub rate: f64,
}

impl Default for ClockSkew {
    fn default() -> Self {
        Self {
            ahead: Duration::ZERO,
            rate: 1.0,
        }
    }
}

/// A clock that never goes back, whatever its rate is changed to.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clock {
    /// The clock's reading at the true time `truth`.
    local: Instant,
    truth: Instant,
    rate: f64,
}

impl Default for Clock {
    fn default() -> Self {
        Self {
            local: Instant::START,
            truth: Instant::START,
            rate: 1.0,
        }
    }
}

impl Clock {
    /// Converts a true time to this clock's reading.
    pub(super) fn local(&self, truth: Instant) -> Instant {
        if self.rate == 1.0 {
            return self.local + truth.since(self.truth);
        }
        self.local + scaled(truth.since(self.truth), self.rate)
    }

    /// Converts a reading of this clock to the true time, rounding up.
    pub(super) fn truth(&self, local: Instant) -> Instant {
        if self.rate == 1.0 {
            return self.truth + local.since(self.local);
        }
        self.truth + scaled(local.since(self.local), self.rate.recip()) + Duration::from_nanos(2)
    }

    /// Returns a clock that continues from this one at the true time `truth`, with a new skew.
    pub(super) fn skewed(&self, truth: Instant, skew: ClockSkew) -> Self {
        Self {
            local: self.local(truth) + skew.ahead,
            truth,
            rate: skew.rate.clamp(0.01, 100.0),
        }
    }
}

/// Scales a duration in nanoseconds. Clocks are read very often, and `Duration`'s own multiplication, in seconds, is
/// slow.
fn scaled(time: Duration, rate: f64) -> Duration {
    let nanos = time.as_secs() as f64 * 1e9 + f64::from(time.subsec_nanos());
    Duration::from_nanos((nanos * rate) as u64)
}
