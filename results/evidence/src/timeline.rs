//! What the clients of one trial saw, second by second. Only this module defines three words:
//!
//! - **Normal** is the median second of the baseline.
//! - An **outage** is a stretch of seconds in which no request of some kind succeeded, although enough were due or failed.
//! - A system has **recovered** with the first normal second after which it stays normal.
//!
//! Each kind of operation is judged by itself, because in a sum the reads hide an outage of the writes.

mod baseline;
mod disturbed;
mod longest_outage;
mod recovery;
mod series;
mod slot;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use records::{OpKind, Ops};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::lost_time::LostTime;

pub(crate) use longest_outage::LongestOutage;
pub use recovery::Recovery;
pub use series::Series;
pub(crate) use series::unanswered;
pub use slot::TimeSlot;
pub(crate) use slot::{seconds, served, typical};

/// The seconds of a trial, for all operations together and for each kind.
#[derive(Debug, Clone, PartialEq)]
pub struct Timeline {
    /// All kinds of operation together.
    pub total: Series,
    /// The kinds of operation that worked in the baseline.
    pub(crate) kinds: Vec<Series>,
    /// The time without clients, which has no slots.
    pub(crate) lost: LostTime,
    /// When the last fault was cleared.
    pub(crate) cleared: Option<TrialTime>,
    /// Whether the load had a fixed rate.
    pub(crate) fixed_rate: bool,
}

/// A time in which no operation of some kind succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outage {
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the outage.
    pub length: Span,
}

impl Timeline {
    /// Creates a timeline from the slots of all operations together and those of each kind, all in the order of time.
    pub fn new(total: Vec<TimeSlot>, kinds: BTreeMap<Ops, Vec<TimeSlot>>) -> Timeline {
        let total = Series::of_total(total);
        let kinds = kinds
            .into_iter()
            .map(|(ops, slots)| Series::of_kind(ops, slots, &total));
        Timeline {
            kinds: kinds.filter(|kind| kind.normal.rps > 0.0).collect(),
            total,
            lost: LostTime::default(),
            cleared: None,
            fixed_rate: false,
        }
    }

    /// Adds the health checks that succeeded. They end an outage of the system, although the load may still be waiting.
    pub(crate) fn with_health_checks(mut self, served: &[(TrialTime, OpKind)]) -> Timeline {
        for series in &mut self.kinds {
            let own = served
                .iter()
                .filter(|(_, kind)| series.ops == Ops::Only(*kind));
            series.checks = own.map(|(at, _)| at.seconds()).collect();
            series.checks.sort_by(f64::total_cmp);
        }
        self
    }

    /// Whether any health check succeeded.
    pub fn has_health_checks(&self) -> bool {
        self.kinds.iter().any(|series| !series.checks.is_empty())
    }

    /// Returns the starts of the slots that pass a `test`.
    pub(crate) fn starts(&self, test: impl Fn(&TimeSlot) -> bool) -> BTreeSet<TrialTime> {
        let slots = self.total.slots.iter().filter(|slot| test(slot));
        slots.map(|slot| slot.start).collect()
    }

    pub(crate) fn of(&self, ops: Ops) -> Option<&Series> {
        let mut all = [&self.total].into_iter().chain(&self.kinds);
        all.find(|series| series.ops == ops)
    }

    /// Returns the latency of a phase's slowest request in milliseconds, which is infinite if any failed. The slots that do not
    /// count are included, because the request that meets the start of a fault is often the slowest.
    pub(crate) fn highest_latency(&self, phase: Phase) -> f64 {
        let slots = self.kinds.iter().flat_map(|kind| &kind.slots);
        let each = slots
            .filter(|slot| slot.phase == phase)
            .map(|slot| match slot.failed() {
                0 => slot.max_ms.unwrap_or(0.0),
                _ => f64::INFINITY,
            });
        each.fold(0.0, f64::max)
    }

    /// Returns the starts of the slots after the warm-up in which any kind of operation had an outage.
    pub(crate) fn down(&self) -> BTreeSet<TrialTime> {
        let all = [&self.total].into_iter().chain(&self.kinds);
        let down = all.flat_map(Series::down_after_warmup);
        down.map(|slot| slot.start).collect()
    }

    /// Returns the outages after the warm-up. Those of several kinds of operation count once where they overlap.
    pub fn outages(&self) -> Vec<Outage> {
        let down = self.down();
        let stretches = self.total.slots.chunk_by(|previous, next| {
            down.contains(&previous.start) == down.contains(&next.start)
                && self.lost.within(&(previous.end()..next.start)).is_zero()
        });
        let outage = |stretch: &[TimeSlot]| Outage {
            start: stretch[0].start,
            length: between(stretch[0].start, stretch[stretch.len() - 1].end()),
        };
        stretches
            .filter(|stretch| down.contains(&stretch[0].start))
            .map(outage)
            .collect()
    }

    /// Returns for how long a kind of operation was down in a phase, if other kinds were served for some of that time.
    pub fn partial_outages(&self) -> BTreeMap<(Phase, Ops), Duration> {
        let mut found = BTreeMap::new();
        for kind in &self.kinds {
            let down = Vec::from_iter(kind.down_after_warmup());
            for slots in down.chunk_by(|slot, next| slot.phase == next.phase) {
                if slots.iter().any(|slot| slot.others > 0) {
                    found.insert((slots[0].phase, kind.ops), length(slots));
                }
            }
        }
        found
    }
}

pub(crate) fn length(slots: &[&TimeSlot]) -> Duration {
    slots.iter().map(|slot| slot.length.duration()).sum()
}

pub(crate) fn between(from: TrialTime, to: TrialTime) -> Span {
    let nanos = u64::try_from(to.nanos().saturating_sub(from.nanos())).unwrap_or(0);
    Span::from(Duration::from_nanos(nanos))
}

#[cfg(test)]
mod tests {
    use records::Interval;

    use super::*;

    #[test]
    fn the_highest_latency_includes_the_seconds_that_do_not_count() {
        let slot = |phase, second: i64, max_ms| {
            let start = TrialTime::from_nanos(second * 1_000_000_000);
            let empty = Interval::new(phase, start, Span::seconds(1), OpKind::Write);
            TimeSlot {
                max_ms: Some(max_ms),
                left_out: (second == 1).then_some(crate::rule::Rule::FaultInForce),
                ..TimeSlot::of(&Interval { ok: 100, ..empty })
            }
        };
        let highest = |slots: &[TimeSlot]| {
            let kinds = [(OpKind::Write.into(), slots.to_vec())];
            Timeline::new(slots.to_vec(), kinds.into())
                .highest_latency(Phase::Fault)
                .to_string()
        };
        let mut slots = [
            slot(Phase::Baseline, 0, 900.0),
            slot(Phase::Fault, 1, 300.0),
            slot(Phase::Fault, 2, 5.0),
        ];
        assert_eq!(highest(&slots), "300");
        slots[1].errors = Some(1);
        assert_eq!(highest(&slots), "inf");
    }
}
