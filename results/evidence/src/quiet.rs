//! The seconds of a trial in which no other work disturbed its machines.
//!
//! A program that floods the disk can take three quarters of a store's throughput for a few seconds, which no number of trials
//! averages out in minutes. The machine's counters show such seconds, so ratios can leave them out.

use std::collections::BTreeSet;

use vocab::time::TrialTime;
use vocab::units::Span;

use crate::summary::PhaseSummary;
use crate::timeline::{TimeSlot, Timeline};

/// What the clients of a disturbed trial saw in its other seconds.
#[derive(Debug, Clone, PartialEq)]
pub struct QuietSeconds {
    /// The starts of the slots that are left out.
    pub disturbed: BTreeSet<TrialTime>,
    /// The summaries of the other slots. A phase that was disturbed throughout has none.
    pub phases: Vec<PhaseSummary>,
}

impl QuietSeconds {
    /// Returns the starts of the slots in and next to some disturbances. An outage is never put down to other work.
    pub fn to_leave_out(
        timeline: &Timeline,
        disturbances: &[(TrialTime, TrialTime)],
    ) -> BTreeSet<TrialTime> {
        let slots = &timeline.total.slots;
        // A disturbance begins and ends within slots in which it is too weak to be noticed, so it reaches halfway into them.
        let half = |slot: &TimeSlot| Span::from(slot.length.duration() / 2);
        let near = disturbances.iter().flat_map(|(from, until)| {
            let first = slots.partition_point(|slot| slot.end().plus(half(slot)) <= *from);
            let later = slots[first..].iter();
            later.take_while(move |slot| slot.start < until.plus(half(slot)))
        });
        let down = timeline.down();
        let starts = near.map(|slot| slot.start);
        starts.filter(|start| !down.contains(start)).collect()
    }
}
