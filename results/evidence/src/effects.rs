use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use records::{EventKind, IntervalRow, Ops, TrialEvent};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::lost_time::LostTime;
use crate::operation::OperationSeries;
use crate::slot::TimeSlot;
use crate::summary::PhaseSummary;
use crate::trial_data::TrialData;

/// The effects of the fault in one trial.
#[derive(Debug, Clone, PartialEq)]
pub struct Effects {
    /// The share of the baseline's throughput that the fault phase lost; below zero if it gained.
    pub degradation: Option<f64>,
    /// How long throughput took to come back.
    pub recovery: Recovery,
    /// The periods after the warm-up in which some kind of operation never succeeded.
    pub unavailable: Vec<Outage>,
    /// For how long a kind of operation was down in a phase, if other kinds were served for some of that time.
    pub partial_outages: BTreeMap<(Phase, Ops), Duration>,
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

/// How long throughput took to come back after the last fault was cleared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recovery {
    /// Throughput returned to normal after this time.
    After(Span),
    /// Throughput did not return to normal within the observed time.
    NotWithin(Span),
    /// No fault was cleared, there is no baseline, or the recovery was not observed.
    Unknown,
}

/// A time in which no operation of some kind succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outage {
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the outage.
    pub length: Span,
}

impl Effects {
    /// Computes the effects in a trial whose phases are summarised already.
    pub(crate) fn of(trial: &TrialData, phases: &[PhaseSummary]) -> Effects {
        let rps = |phase| {
            let mut all = phases.iter().filter(|summary| summary.ops == Ops::All);
            let phase = all.find(|summary| summary.phase == phase)?;
            phase.comparable.then_some(phase.rps)
        };
        // A fault that comes and goes is compared with the windows without it.
        let degradation = rps(Phase::Baseline)
            .filter(|baseline| *baseline > 0.0 && trial.pairs.is_empty())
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
        let down = down_intervals(trial);
        Effects {
            degradation,
            back_at_90: degradation.and(rps(Phase::Baseline)).and_then(|baseline| {
                let start = start_of(Phase::Fault)?;
                back_at(0.9 * baseline, start, &trial.slots)
                    .filter(|after| trial.lost.within(&(start..start.plus(*after))).is_zero())
            }),
            recovery: recovery(&trial.slots, &trial.events, &trial.lost),
            unavailable: unavailable(&trial.slots, &down, &trial.lost),
            partial_outages: partial_outages(&trial.slots, &down),
            without_clients: trial.lost.total().into(),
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

fn between(from: TrialTime, to: TrialTime) -> Span {
    let nanos = u64::try_from(to.nanos().saturating_sub(from.nanos())).unwrap_or(0);
    Span::from(Duration::from_nanos(nanos))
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

fn recovery(slots: &[TimeSlot], events: &[TrialEvent], lost: &LostTime) -> Recovery {
    let cleared = times(events, EventKind::FaultCleared).max();
    let (Some(cleared), Some(normal)) = (cleared, crate::baseline::normal_throughput(slots)) else {
        return Recovery::Unknown;
    };
    let after: Vec<&TimeSlot> = slots.iter().filter(|slot| slot.start >= cleared).collect();
    let Some(last) = after.last() else {
        return Recovery::Unknown;
    };
    after.iter().find(|slot| slot.rps() > normal).map_or_else(
        || Recovery::NotWithin(between(cleared, last.end())),
        |slot| {
            if lost.within(&(cleared..slot.start)).is_zero() {
                Recovery::After(between(cleared, slot.start))
            } else {
                // The system may have recovered while there were no clients.
                Recovery::Unknown
            }
        },
    )
}

/// The intervals after the warm-up that belong to an outage of their kind of operation.
fn down_intervals(trial: &TrialData) -> Vec<&IntervalRow> {
    let mut down: Vec<&IntervalRow> = Vec::new();
    for series in OperationSeries::all(trial) {
        down.extend(series.outages(&series.rows).flatten());
    }
    down.retain(|row| row.phase != Phase::Warmup);
    down
}

fn partial_outages(slots: &[TimeSlot], down: &[&IntervalRow]) -> BTreeMap<(Phase, Ops), Duration> {
    let serving = BTreeSet::from_iter(
        slots
            .iter()
            .filter(|slot| slot.ok > 0)
            .map(|slot| slot.start),
    );
    let groups =
        down.chunk_by(|previous, next| (previous.phase, previous.op) == (next.phase, next.op));
    groups
        .filter(|rows| rows.iter().any(|row| serving.contains(&row.start)))
        .map(|rows| {
            (
                (rows[0].phase, rows[0].op),
                rows.iter().map(|row| row.length.duration()).sum(),
            )
        })
        .collect()
}

fn unavailable(slots: &[TimeSlot], down: &[&IntervalRow], lost: &LostTime) -> Vec<Outage> {
    let starts = BTreeSet::from_iter(down.iter().map(|row| row.start));
    let is_down = |slot: &TimeSlot| slot.ok == 0 || starts.contains(&slot.start);
    let counted = slots.iter().filter(|slot| slot.phase != Phase::Warmup);
    let counted: Vec<&TimeSlot> = counted.collect();
    let stretches = counted.chunk_by(|previous, next| {
        is_down(previous) == is_down(next) && lost.within(&(previous.end()..next.start)).is_zero()
    });
    let silent = stretches.filter(|stretch| is_down(stretch[0]));
    silent
        .map(|stretch| {
            let (start, end) = (stretch[0].start, stretch[stretch.len() - 1].end());
            let length = between(start, end);
            Outage { start, length }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throughput_counts_as_restored_only_if_it_stays_high() {
        let back = |seconds: [u64; 4]| {
            let slots = (5..).zip(seconds).map(|(start, ok)| TimeSlot {
                phase: Phase::Fault,
                start: TrialTime::from_nanos(start * 1_000_000_000),
                length: Span::seconds(1),
                ok,
                errors: None,
                dropped: None,
                p50_ms: None,
                p99_ms: None,
                mean_ms: None,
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
