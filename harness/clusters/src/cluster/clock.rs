//! The offset between a node's clock and this machine's.

use std::time::Duration;

use vocab::time::Monotonic;

/// The difference between a node's monotonic clock and this machine's. Nodes of this machine have none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClockOffset {
    /// The nanoseconds to add to the node's clock.
    nanos: i64,
    /// The maximum error, which is half the shortest round trip.
    error: Duration,
}

impl ClockOffset {
    /// Estimates the offset from one round trip. `sent` and `received` are local times, and `remote` is the node's time
    /// in between.
    pub(super) fn measured(sent: Monotonic, remote: Monotonic, received: Monotonic) -> ClockOffset {
        let error = received.since(sent) / 2;
        let middle = sent.nanos() as i64 + error.as_nanos() as i64;
        ClockOffset {
            nanos: middle - remote.nanos() as i64,
            error,
        }
    }

    /// Returns the estimate with the smaller error.
    #[must_use]
    pub(super) fn or(self, other: ClockOffset) -> ClockOffset {
        if other.error < self.error {
            other
        } else {
            self
        }
    }

    /// Converts a time from the node's clock to this machine's.
    pub fn local(self, at: Monotonic) -> Monotonic {
        Monotonic::from_nanos(at.nanos().saturating_add_signed(self.nanos))
    }

    /// Returns the nanoseconds to add to the node's clock.
    pub fn nanos(self) -> i64 {
        self.nanos
    }

    /// Returns the maximum error of a converted time.
    pub fn error(self) -> Duration {
        self.error
    }
}

impl From<ClockOffset> for records::NodeClock {
    fn from(clock: ClockOffset) -> records::NodeClock {
        records::NodeClock {
            offset_ns: clock.nanos,
            error_ns: u64::try_from(clock.error.as_nanos()).unwrap_or(u64::MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uses_the_shortest_round_trip() {
        let at = Monotonic::from_nanos;
        let slow = ClockOffset::measured(at(1_000), at(500_000), at(9_000));
        let fast = ClockOffset::measured(at(10_000), at(509_100), at(10_200));
        assert_eq!(slow.or(fast), fast);
        assert_eq!(fast.error(), Duration::from_nanos(100));
        assert_eq!(fast.local(at(509_100)), at(10_100));
        // Times before this machine's boot saturate at zero.
        assert_eq!(fast.local(at(7)), at(0));
        assert_eq!(ClockOffset::default().local(at(7)), at(7));
    }
}
