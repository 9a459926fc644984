//! Times in which no client was served, and how many requests were not served because of them.

use std::time::Duration;

use crate::scale::MIN_DUE_REQUESTS;
use crate::slot::TimeSlot;

/// A shorter pause is not downtime. A lower value would count the brief stalls of a sound system.
const MIN_DOWNTIME: Duration = Duration::from_secs(1);

/// How long no client was served, in consecutive intervals of load.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Downtime {
    /// All pauses together.
    pub(crate) total: Duration,
    /// The pause that lasted to the end.
    pub(crate) at_end: Duration,
    /// The time in which clients were served.
    served: Duration,
}

impl Downtime {
    pub(crate) fn of(slots: &[&TimeSlot]) -> Downtime {
        Downtime::of_counts(&Vec::from_iter(
            slots.iter().map(|slot| (slot.length.duration(), slot.ok)),
        ))
    }

    /// Computes the downtime from the length of each interval and the number of its successful requests.
    pub(crate) fn of_counts(slots: &[(Duration, u64)]) -> Downtime {
        let n: u64 = slots.iter().map(|(_, ok)| ok).sum();
        let covered: Duration = slots.iter().map(|(length, _)| length).sum();
        if n == 0 {
            return Downtime {
                total: covered,
                at_end: covered,
                served: Duration::ZERO,
            };
        }
        let without = slots
            .iter()
            .filter(|(_, ok)| *ok == 0)
            .map(|(length, _)| length)
            .sum();
        let mut downtime = Downtime {
            served: covered.saturating_sub(without),
            ..Downtime::default()
        };
        for stretch in slots.chunk_by(|previous, next| (previous.1 == 0) == (next.1 == 0)) {
            let length = stretch.iter().map(|(length, _)| length).sum();
            let silent = stretch[0].1 == 0
                && length >= MIN_DOWNTIME
                && downtime.missed(n, length) >= MIN_DUE_REQUESTS;
            downtime.at_end = if silent { length } else { Duration::ZERO };
            downtime.total += downtime.at_end;
        }
        downtime
    }

    /// Estimates the number of unserved requests, given `n` successes and `failed` failures. Few requests fail during
    /// an outage in a closed loop, because every client waits for its answer, so the requests that the clients would
    /// have made count as well.
    pub(crate) fn not_served(self, n: u64, failed: u64) -> u64 {
        match n {
            0 => failed.max(1),
            _ => failed.max(self.missed(n, self.at_end) as u64),
        }
    }

    /// How many requests would have been served in a pause, at the rate of the `n` that were served outside of pauses.
    fn missed(self, n: u64, pause: Duration) -> f64 {
        n as f64 / self.served.as_secs_f64().max(1e-9) * pause.as_secs_f64()
    }
}

pub(crate) fn length<'a, 'b: 'a>(slots: impl Iterator<Item = &'a &'b TimeSlot>) -> Duration {
    slots.map(|slot| slot.length.duration()).sum()
}
