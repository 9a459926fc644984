use std::time::Duration;

use records::{EventKind, Ops, TrialEvent};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::summary::PhaseSummary;
use crate::timeline::{Outage, Recovery, TimeSlot, between};
use crate::trial_data::TrialData;

/// The effects of the fault in one trial.
#[derive(Debug, Clone, PartialEq)]
pub struct Effects {
    /// The share of the baseline's throughput that the fault phase lost; below zero if it gained.
    pub degradation: Option<f64>,
    /// How long the service took to be normal again.
    pub recovery: Recovery,
    /// The periods after the warm-up in which some kind of operation never succeeded.
    pub unavailable: Vec<Outage>,
    /// Changes of leader after the warm-up.
    pub leader_changes: usize,
    /// The time from when the first fault took effect to the next change of leader.
    pub time_to_leader_change: Option<Span>,
    /// The time from the start of the fault phase to its first interval that reaches 90 % of the baseline's throughput,
    /// provided that the rest of the phase does so on average.
    pub back_at_90: Option<Span>,
    /// The time that is excluded from all results, because depbench was restarting its clients.
    pub without_clients: Span,
}

impl Effects {
    /// Computes the effects in a trial whose phases are summarised already.
    pub(crate) fn of(trial: &TrialData, phases: &[PhaseSummary]) -> Effects {
        let rps = |phase| {
            let mut all = phases.iter().filter(|summary| summary.ops == Ops::All);
            let phase = all.find(|summary| summary.phase == phase)?;
            phase.comparable.then_some(phase.rps)
        };
        let degradation = rps(Phase::Baseline)
            .filter(|baseline| *baseline > 0.0)
            .zip(rps(Phase::Fault))
            .map(|(baseline, fault)| 1.0 - fault / baseline);
        let start_of = |phase| trial.planned(phase).map(|span| span.start);
        let judged = Phase::ALL
            .into_iter()
            .filter(|phase| *phase != Phase::Warmup);
        let after_warmup = judged.filter_map(start_of).min();
        let changes = || times(&trial.events, EventKind::LeaderChanged);
        let changed_after =
            |fault| Some(between(fault, changes().filter(|at| *at >= fault).min()?));
        let (timeline, lost) = (&trial.timeline, &trial.timeline.lost);
        Effects {
            degradation,
            back_at_90: degradation.and(rps(Phase::Baseline)).and_then(|baseline| {
                let start = start_of(Phase::Fault)?;
                back_at(0.9 * baseline, start, trial.slots())
                    .filter(|after| lost.within(&(start..start.plus(*after))).is_zero())
            }),
            recovery: timeline.recovery(),
            unavailable: timeline.outages(),
            without_clients: lost.total().into(),
            leader_changes: changes()
                .filter(|at| after_warmup.is_some_and(|start| *at >= start))
                .count(),
            time_to_leader_change: times(&trial.events, EventKind::FaultEffective)
                .min()
                .and_then(changed_after),
        }
    }

    /// Returns the total duration of all outages.
    pub fn unavailable_for(&self) -> Span {
        let lengths = self
            .unavailable
            .iter()
            .map(|outage| outage.length.duration());
        lengths.sum::<Duration>().into()
    }
}

fn times(events: &[TrialEvent], kind: EventKind) -> impl Iterator<Item = TrialTime> {
    let events = events.iter().filter(move |event| event.kind == kind);
    events.map(|event| event.at)
}

fn back_at(rps: f64, fault_start: TrialTime, slots: &[TimeSlot]) -> Option<Span> {
    let fault = || slots.iter().filter(|slot| slot.phase == Phase::Fault);
    let (mut surplus, mut earliest) = (0.0, None);
    for slot in fault().rev() {
        surplus += slot.ok as f64 - rps * slot.length.as_secs_f64();
        if surplus >= 0.0 && slot.rps() >= rps {
            earliest = Some(slot.start);
        }
    }
    // If the first interval is as fast already, nothing shows that throughput was ever lower.
    let was_lower = earliest? > fault().next()?.start;
    Some(between(
        fault_start,
        earliest.filter(|_| was_lower).unwrap_or(fault_start),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throughput_counts_as_restored_only_if_it_stays_high() {
        let back = |seconds: [u64; 4]| {
            let slots = (5..).zip(seconds).map(|(start, ok)| {
                let start = TrialTime::from_nanos(start * 1_000_000_000);
                let empty = records::Interval::new(Phase::Fault, start, Span::seconds(1), Ops::All);
                TimeSlot::of(&records::Interval { ok, ..empty })
            });
            back_at(
                90.0,
                TrialTime::from_nanos(5_000_000_000),
                &slots.collect::<Vec<_>>(),
            )
        };
        assert_eq!(back([100, 85, 100, 100]), Some(Span::ZERO));
        assert_eq!(back([100, 0, 95, 95]), Some(Span::seconds(2)));
        assert_eq!(back([0, 100, 10, 10]), None);
    }
}
