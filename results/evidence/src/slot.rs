//! A stretch of load, with all kinds of operation together.

use records::Interval;
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

/// A stretch of load, usually a second, all kinds of operation together.
#[derive(Debug, Clone, PartialEq)]
pub struct TimeSlot {
    /// The phase that contains the slot.
    pub phase: Phase,
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the slot.
    pub length: Span,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that failed, or `None` if they are not reported.
    pub errors: Option<u64>,
    /// Operations of an open loop that were never sent, or `None` if they are not reported.
    pub dropped: Option<u64>,
    /// The median latency in milliseconds, or `None` if nothing succeeded or it is not reported.
    pub p50_ms: Option<f64>,
    /// The p99 latency in milliseconds, or `None` if nothing succeeded or it is not reported.
    pub p99_ms: Option<f64>,
    /// The mean latency in milliseconds, if a load program reported it.
    pub mean_ms: Option<f64>,
}

impl TimeSlot {
    /// Creates a slot from its first kind of operation. Percentiles that come from a distribution are set later.
    pub(crate) fn of<L>(interval: &Interval<L>) -> TimeSlot {
        TimeSlot {
            phase: interval.phase,
            start: interval.start,
            length: interval.length,
            ok: interval.ok,
            errors: interval.known_errors(),
            dropped: interval.known_dropped(),
            p50_ms: interval.figures.p50,
            p99_ms: interval.figures.p99,
            mean_ms: interval.figures.mean,
        }
    }

    /// Adds another kind of operation.
    pub(crate) fn add<L>(&mut self, interval: &Interval<L>) {
        let total = |mean: Option<f64>, ok: u64| {
            if ok == 0 {
                Some(0.0)
            } else {
                Some(mean? * ok as f64)
            }
        };
        let total: Option<f64> = [
            total(self.mean_ms, self.ok),
            total(interval.figures.mean, interval.ok),
        ]
        .into_iter()
        .sum();
        self.ok += interval.ok;
        self.mean_ms = total
            .filter(|_| self.ok > 0)
            .map(|total| total / self.ok as f64);
        self.errors = [self.errors, interval.known_errors()].into_iter().sum();
        self.dropped = [self.dropped, interval.known_dropped()].into_iter().sum();
        // The percentiles of different kinds cannot be merged.
        (self.p50_ms, self.p99_ms) = (None, None);
    }

    /// Successful operations per second.
    pub fn rps(&self) -> f64 {
        self.ok as f64 / self.length.as_secs_f64().max(1e-9)
    }

    /// Returns the end time.
    pub fn end(&self) -> TrialTime {
        self.start.plus(self.length)
    }
}

/// Returns the slots of a phase without a partial one at its end, which is too noisy to count.
pub(crate) fn whole_slots(slots: &[TimeSlot], phase: Phase) -> Vec<&TimeSlot> {
    let mut own = Vec::from_iter(slots.iter().filter(|slot| slot.phase == phase));
    let longest = own.iter().map(|slot| slot.length.duration()).max();
    own.retain(|slot| Some(slot.length.duration() * 2) >= longest);
    own
}
