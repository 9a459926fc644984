//! Adds up the intervals of one window.

use crate::record::{Interval, Latency, WindowSummary};
use crate::stats::downtime::{Downtime, length};
use crate::stats::phase::Quantiles;
use crate::stats::trial_data::TimeSlot;

/// The intervals that count for a window, so far.
#[derive(Debug, Clone, Default)]
pub struct WindowTally {
    slots: Vec<TimeSlot>,
    latency: Latency,
    /// The operations whose mean latency is known, and the sum of their latencies in milliseconds.
    timed: (u64, f64),
}

impl WindowTally {
    /// Adds the next interval; those of the same time follow each other.
    pub fn add<L>(&mut self, interval: &Interval<L>, latency: &Latency) {
        match self
            .slots
            .last_mut()
            .filter(|slot| slot.start == interval.start)
        {
            Some(slot) => slot.add(interval),
            None => self.slots.push(TimeSlot::of(interval)),
        }
        self.latency.merge(latency);
        if let Some(mean) = latency.mean_ms().or(interval.figures.mean) {
            self.timed = (
                self.timed.0 + interval.ok,
                self.timed.1 + mean * interval.ok as f64,
            );
        }
    }

    /// What the clients saw; `None` without an interval.
    pub fn summary(&self) -> Option<WindowSummary> {
        let slots = Vec::from_iter(&self.slots);
        let covered = length(slots.iter());
        let n = slots.iter().map(|slot| slot.ok).sum::<u64>();
        let errors = slots.iter().map(|slot| slot.errors).sum::<Option<u64>>();
        let dropped = slots.iter().map(|slot| slot.dropped).sum::<Option<u64>>();
        let failed = errors.unwrap_or(0) + dropped.unwrap_or(0);
        let not_served = Downtime::of(&slots).not_served(n, failed);
        let is_known = n == 0 || (errors.is_some() && !self.latency.is_empty());
        let of_all =
            |quantile| is_known.then(|| Quantiles::one(&self.latency, not_served, quantile));
        (!covered.is_zero()).then(|| WindowSummary {
            n,
            errors,
            dropped,
            covered: covered.into(),
            rps: n as f64 / covered.as_secs_f64(),
            mean: (n > 0 && self.timed.0 == n).then(|| self.timed.1 / n as f64),
            p99: self.latency.quantile_ms(0.99),
            p50_of_all: of_all(0.5),
            p99_of_all: of_all(0.99),
        })
    }
}
