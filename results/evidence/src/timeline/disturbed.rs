//! Marks the seconds in which other work disturbed the machines.
//!
//! A program that floods the disk can take three quarters of a store's throughput for a few seconds, which no number of trials
//! averages out in minutes. The machine's counters show such seconds, so the interval of a ratio can leave them out.

use std::collections::BTreeSet;

use vocab::time::TrialTime;
use vocab::units::Span;

use super::{TimeSlot, Timeline};
use crate::rule::Rule;

impl Timeline {
    /// Marks the slots in and next to some disturbances. An outage is never put down to other work.
    pub(crate) fn mark_disturbed(&mut self, disturbances: &[(TrialTime, TrialTime)]) {
        let slots = &self.total.slots;
        // A disturbance begins and ends within slots in which it is too weak to be noticed, so it reaches halfway into them.
        let half = |slot: &TimeSlot| Span::from(slot.length.duration() / 2);
        let near = disturbances.iter().flat_map(|(from, until)| {
            let first = slots.partition_point(|slot| slot.end().plus(half(slot)) <= *from);
            let later = slots[first..].iter();
            later.take_while(move |slot| slot.start < until.plus(half(slot)))
        });
        let starts = &BTreeSet::from_iter(near.map(|slot| slot.start)) - &self.down();
        let all = [&mut self.total].into_iter().chain(&mut self.kinds);
        for slot in all.flat_map(|series| &mut series.slots) {
            if starts.contains(&slot.start) {
                slot.left_out.get_or_insert(Rule::QuietSeconds);
            }
        }
    }
}
