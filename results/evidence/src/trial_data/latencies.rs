//! Merges the latencies of a trial's seconds into those of its phases.

use std::collections::{BTreeMap, BTreeSet};

use records::{Latency, Ops};
use vocab::ids::Phase;

use super::TrialData;
use super::seconds::of_all_kinds;
use crate::rule::Rule;
use crate::summary::{SteadyTail, TailBuilder};
use crate::timeline::{TimeSlot, between};

/// The latencies of some slots by phase and kind of operation.
pub(crate) struct PhaseLatencies {
    by_kind: BTreeMap<(Phase, Ops), Latency>,
    tails: BTreeMap<Phase, TailBuilder>,
}

impl PhaseLatencies {
    pub(crate) fn of<'a>(
        trial: &TrialData,
        slots: impl Iterator<Item = &'a TimeSlot>,
    ) -> PhaseLatencies {
        let (mut by_kind, mut tails) = (
            BTreeMap::<_, Latency>::new(),
            BTreeMap::<_, TailBuilder>::new(),
        );
        let starts = BTreeSet::from_iter(slots.map(|slot| {
            let latency = of_all_kinds(&trial.latencies, slot.start);
            tails.entry(slot.phase).or_default().add(slot, &latency);
            slot.start
        }));
        let fault_end = trial.span_of(Phase::Fault).map(|(_, end)| end);
        for row in &trial.intervals {
            let Some(mut own) = trial.latencies.get(&(row.start, row.op)).cloned() else {
                continue;
            };
            if let Some(end) =
                fault_end.filter(|_| row.phase == Phase::Recovery && Rule::LateAnswers.applies())
            {
                let since = between(end, row.start.plus(row.length)).duration();
                let earlier = own.split_off(since.as_micros().try_into().unwrap_or(u32::MAX));
                // A fault phase that served nobody has already counted these requests as not served.
                let fault = by_kind.get_mut(&(Phase::Fault, row.op));
                if let Some(fault) = fault.filter(|fault| !fault.is_empty()) {
                    earlier.add_to(fault);
                }
            }
            if starts.contains(&row.start) {
                own.add_to(by_kind.entry((row.phase, row.op)).or_default());
            }
        }
        PhaseLatencies { by_kind, tails }
    }

    pub(crate) fn merged(&self, phase: Phase, ops: Ops) -> Latency {
        let all = self.by_kind.iter();
        let mut own =
            all.filter(|((of, kind), _)| *of == phase && [Ops::All, *kind].contains(&ops));
        let first = own
            .next()
            .map_or_else(Latency::new, |(_, latency)| latency.clone());
        own.fold(first, |mut all, (_, latency)| {
            all.merge(latency);
            all
        })
    }

    pub(crate) fn tail(&mut self, phase: Phase) -> Option<SteadyTail> {
        self.tails.remove(&phase)?.finish()
    }
}
