//! Summarises the phases of a trial.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use records::{ErrorKind, IntervalRow, Ops};
use vocab::ids::Phase;
use vocab::time::TrialTime;

use crate::rule::Rule;
use crate::summary::{PhaseSummary, Quantiles, SteadyTail};
use crate::timeline::{Series, TimeSlot, length, unanswered};
use crate::trial_data::{PhaseLatencies, TrialData};

/// Returns a summary for each phase and kind of operation. In a mixed load, a summary of all kinds together comes first.
/// Only the slots that begin at the `counted` times are included.
pub(crate) fn summarise(trial: &TrialData, counted: &BTreeSet<TrialTime>) -> Vec<PhaseSummary> {
    let slots = trial.slots().iter();
    let slots = slots.filter(|slot| !trial.is_overtime(slot.phase, slot.start));
    let mut latencies =
        PhaseLatencies::of(trial, slots.filter(|slot| counted.contains(&slot.start)));
    let mut summaries = Vec::new();
    for phase in Phase::ALL {
        let of_phase = trial.slots().iter().filter(|slot| slot.phase == phase);
        let of_phase = of_phase.filter(|slot| !trial.is_overtime(slot.phase, slot.start));
        let (slots, left_out): (Vec<&TimeSlot>, Vec<&TimeSlot>) =
            of_phase.partition(|slot| counted.contains(&slot.start));
        let (covered, left_out) = (length(&slots), length(&left_out));
        let planned = trial.planned(phase).map(|span| span.length.duration());
        let without_intervals = planned
            .unwrap_or_default()
            .saturating_sub(covered + left_out);
        let downtime: Duration = Series::outages(&slots).map(length).sum();
        let at_end = Series::final_outage(&slots);
        // However few requests were due, a phase without any success has no result.
        let is_silent = slots.iter().all(|slot| slot.ok == 0);
        let [downtime, at_end] = if is_silent {
            [covered; 2]
        } else {
            [downtime, at_end]
        };
        let rows = trial.intervals.iter().filter(|row| row.phase == phase);
        let rows = rows.filter(|row| !trial.is_overtime(phase, row.start));
        let rows: Vec<&IntervalRow> = rows.filter(|row| counted.contains(&row.start)).collect();
        let kinds: BTreeSet<Ops> = rows.iter().map(|row| row.op).collect();
        let all = (!kinds.is_empty()).then_some(Ops::All);
        let each = kinds.iter().copied();
        let each = each.filter(|kind| kinds.len() > 1 && *kind != Ops::All);
        for ops in all.into_iter().chain(each) {
            let counts = |kind: Ops| ops == Ops::All || ops == kind;
            let rows = || rows.iter().filter(|row| counts(row.op));
            let latency = latencies.merged(phase, ops);
            let n = rows().map(|row| row.ok).sum::<u64>();
            let errors = rows().map(|row| row.known_errors()).sum::<Option<u64>>();
            let dropped = rows().map(|row| row.known_dropped()).sum::<Option<u64>>();
            let failed = errors.unwrap_or(0) + dropped.unwrap_or(0);
            let missed = unanswered(n, covered.saturating_sub(downtime), at_end);
            let missed = missed * u64::from(Rule::Unanswered.applies());
            let failed = failed + late_timeouts(trial, phase, counts);
            let not_served = failed.max(missed).max(u64::from(n == 0));
            let is_known = n == 0 || (errors.is_some() && !latency.is_empty());
            let served = Quantiles::of(&latency);
            let of_all = is_known.then(|| Quantiles::of_all(&latency, not_served));
            let tail = match of_all.filter(|_| ops == Ops::All) {
                Some(all) if all.p99.is_infinite() || !downtime.is_zero() => {
                    Some(SteadyTail::NOT_SERVED)
                }
                Some(_) => latencies.tail(phase),
                None => None,
            };
            let timeouts: u64 = rows()
                .filter_map(|row| row.errors.get(&ErrorKind::Timeout))
                .sum();
            let wait = trial
                .record
                .timeout
                .map_or(0.0, |timeout| timeout.duration().min(covered).as_secs_f64());
            summaries.push(PhaseSummary {
                timed_out: timeouts as f64 * wait * 1e3,
                phase,
                ops,
                n,
                errors,
                late: rows().map(|row| row.known_late()).sum(),
                dropped,
                not_served,
                covered: covered.into(),
                rps: n as f64 / covered.as_secs_f64().max(1e-9),
                latency: served,
                mean: latency.mean_ms().or_else(|| mean_of_means(rows())),
                max: served
                    .map(|quantiles| quantiles.max)
                    .or_else(|| longest(rows())),
                of_all,
                distribution: Arc::new((&latency).into()),
                tail,
                downtime: downtime.into(),
                downtime_at_end: at_end.into(),
                faulty: trial.counted.faulty(phase),
                left_out: left_out.into(),
                without_intervals: without_intervals.into(),
                comparable: trial.counted.comparable(phase) && !trial.lacked_clients(phase),
            });
        }
    }
    summaries
}

/// Counts the requests of some kinds that began under the fault, and timed out only after it.
fn late_timeouts(trial: &TrialData, phase: Phase, counts: impl Fn(Ops) -> bool) -> u64 {
    let span = trial
        .planned(Phase::Fault)
        .filter(|_| phase == Phase::Fault && Rule::LateAnswers.applies());
    let Some(until) = span
        .zip(trial.record.timeout)
        .map(|(span, timeout)| span.end().plus(timeout))
    else {
        return 0;
    };
    let rows = trial.intervals.iter().filter(|row| {
        row.phase == Phase::Recovery && row.start.plus(row.length) <= until && counts(row.op)
    });
    rows.filter_map(|row| row.errors.get(&ErrorKind::Timeout))
        .sum()
}

/// Returns the mean latency of several intervals, or `None` if an interval with successes has no mean.
fn mean_of_means<'a, 'b: 'a>(rows: impl Iterator<Item = &'a &'b IntervalRow>) -> Option<f64> {
    let served = rows.filter(|row| row.ok > 0);
    let (sum, n) = served.fold((Some(0.0), 0), |(sum, n), row| {
        let part = row.figures.mean.map(|mean| mean * row.ok as f64);
        (sum.zip(part).map(|(sum, part)| sum + part), n + row.ok)
    });
    sum.filter(|_| n > 0).map(|sum| sum / n as f64)
}

/// Returns the maximum latency of several intervals, or `None` if an interval with successes has no maximum.
fn longest<'a, 'b: 'a>(rows: impl Iterator<Item = &'a &'b IntervalRow>) -> Option<f64> {
    let served = rows.filter(|row| row.ok > 0);
    let all = served
        .map(|row| row.figures.max)
        .collect::<Option<Vec<_>>>();
    all?.into_iter().reduce(f64::max)
}
