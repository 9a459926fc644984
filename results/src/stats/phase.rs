use std::collections::BTreeSet;

use vocab::ids::Phase;
use vocab::units::Span;

use super::downtime::{Downtime, length};
use super::tail::SteadyTail;
use super::trial_data::{TimeSlot, TrialData};
use crate::record::{ErrorKind, IntervalRow, Latency, Ops};
use vocab::numbers::MedianRange;

/// Latency quantiles in milliseconds. `T` is a number for one trial, and a [`MedianRange`] for several.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Quantiles<T = f64> {
    /// The median latency.
    pub p50: T,
    /// 90th percentile.
    pub p90: T,
    /// 95th percentile.
    pub p95: T,
    /// 99th percentile.
    pub p99: T,
    /// 99.9th percentile.
    pub p999: T,
    /// The highest latency.
    pub max: T,
}

impl Quantiles {
    /// The quantiles of a distribution; `None` if it is empty.
    fn of(latency: &Latency) -> Option<Quantiles> {
        (!latency.is_empty()).then(|| Quantiles::of_all(latency, 0))
    }

    /// Computes a single quantile in the same way as [`Quantiles::of_all`].
    pub(crate) fn one(latency: &Latency, not_served: u64, quantile: f64) -> f64 {
        let total = latency.count().saturating_add(not_served);
        let rank = ((quantile * total as f64).ceil() as u64).max(1);
        let among_served = (rank as f64 - 0.5) / latency.count() as f64;
        let served = latency.quantile_ms(among_served);
        let served = served.filter(|_| rank <= latency.count());
        served.unwrap_or(f64::INFINITY)
    }

    /// Computes the quantiles of a distribution plus `not_served` requests, which count as infinitely slow.
    pub(super) fn of_all(latency: &Latency, not_served: u64) -> Quantiles {
        let at = |quantile| Quantiles::one(latency, not_served, quantile);
        Quantiles {
            p50: at(0.50),
            p90: at(0.90),
            p95: at(0.95),
            p99: at(0.99),
            p999: at(0.999),
            max: at(1.0),
        }
    }
}

impl Quantiles<MedianRange> {
    /// Combines the quantiles of several trials; `None` if there are none.
    pub(super) fn over(trials: impl Iterator<Item = Quantiles>) -> Option<Quantiles<MedianRange>> {
        let trials: Vec<Quantiles> = trials.collect();
        let over = |pick: fn(&Quantiles) -> f64| MedianRange::of(trials.iter().map(pick));
        Some(Quantiles {
            p50: over(|quantiles| quantiles.p50)?,
            p90: over(|quantiles| quantiles.p90)?,
            p95: over(|quantiles| quantiles.p95)?,
            p99: over(|quantiles| quantiles.p99)?,
            p999: over(|quantiles| quantiles.p999)?,
            max: over(|quantiles| quantiles.max)?,
        })
    }
}

/// The clients' results in one phase of one trial.
#[derive(Debug, Clone, PartialEq)]
pub struct PhaseSummary {
    /// The phase that is summarised.
    pub phase: Phase,
    /// The kinds of operation that are included.
    pub ops: Ops,
    /// The number of successful operations.
    pub n: u64,
    /// The number of failed operations. This and the optional fields below are `None` if the load program does not report them.
    pub errors: Option<u64>,
    /// Sent late (open loop).
    pub late: Option<u64>,
    /// Never sent (open loop).
    pub dropped: Option<u64>,
    /// Requests that count as slower than any that was served: they failed, were never sent, or still waited at the end.
    pub not_served: u64,
    /// The time that the counted intervals cover.
    pub covered: Span,
    /// Successful operations per second of the covered time.
    pub rps: f64,
    /// The latencies of successful operations. It is also `None` if none succeeded.
    pub latency: Option<Quantiles>,
    /// The mean latency of successful operations, in milliseconds.
    pub mean: Option<f64>,
    /// The total time spent in requests that timed out, in milliseconds.
    pub timed_out: f64,
    /// The maximum latency of successful operations, in milliseconds.
    pub max: Option<f64>,
    /// The latencies of all requests. A quantile is infinite if it falls on a request that was not served.
    pub of_all: Option<Quantiles>,
    /// The tail latencies that weight each second equally. They are set only for all operations together.
    pub tail: Option<SteadyTail>,
    /// How long no client was served, in pauses that are too long to be chance.
    pub downtime: Span,
    /// The length of the pause that lasted until the end of the covered time.
    pub downtime_at_end: Span,
    /// Whether faults were planned for the phase.
    pub faulty: bool,
    /// The time that is excluded because the phase's faults were not active or, if it has none, because earlier faults
    /// still were.
    pub left_out: Span,
    /// The part of the phase that no interval covers, because the lines of a load program were not in step with it.
    pub without_intervals: Span,
    /// Whether the phase can be compared with the baseline. It cannot if it mostly lacked clients, or if the faults
    /// were never active for most of an interval. In the latter case, the numbers cover the whole phase and say nothing
    /// about the faults.
    pub comparable: bool,
}

/// Returns a summary for each phase and kind of operation. In a mixed load, a summary of all kinds together comes first.
pub(super) fn summarise(trial: &TrialData) -> Vec<PhaseSummary> {
    let mut summaries = Vec::new();
    for phase in Phase::ALL {
        let of_phase = trial.slots.iter().filter(|slot| slot.phase == phase);
        let (slots, left_out): (Vec<&TimeSlot>, Vec<&TimeSlot>) =
            of_phase.partition(|slot| trial.counted.holds(slot.start));
        let (covered, left_out) = (length(slots.iter()), length(left_out.iter()));
        let planned = trial.planned(phase).map(|span| span.length.duration());
        let without_intervals = planned
            .unwrap_or_default()
            .saturating_sub(covered + left_out);
        let downtime = Downtime::of(&slots);
        let rows = trial.intervals.iter().filter(|row| row.phase == phase);
        let rows: Vec<&IntervalRow> = rows.filter(|row| trial.counted.holds(row.start)).collect();
        let kinds: BTreeSet<Ops> = rows.iter().map(|row| row.op).collect();
        let all = (!kinds.is_empty()).then_some(Ops::All);
        let each = kinds.iter().copied();
        let each = each.filter(|kind| kinds.len() > 1 && *kind != Ops::All);
        for ops in all.into_iter().chain(each) {
            let counts = |kind: Ops| ops == Ops::All || ops == kind;
            let rows = || rows.iter().filter(|row| counts(row.op));
            let mut latency = Latency::new();
            for kind in kinds.iter().filter(|kind| counts(**kind)) {
                if let Some(part) = trial.latencies.get(&(phase, *kind)) {
                    latency.merge(part);
                }
            }
            let n = rows().map(|row| row.ok).sum::<u64>();
            let errors = rows().map(|row| row.known_errors()).sum::<Option<u64>>();
            let dropped = rows().map(|row| row.known_dropped()).sum::<Option<u64>>();
            let failed = errors.unwrap_or(0) + dropped.unwrap_or(0);
            let not_served = downtime.not_served(n, failed);
            let is_known = n == 0 || (errors.is_some() && !latency.is_empty());
            let served = Quantiles::of(&latency);
            let of_all = is_known.then(|| Quantiles::of_all(&latency, not_served));
            let tail = match of_all.filter(|_| ops == Ops::All) {
                Some(all) if all.p99.is_infinite() || !downtime.total.is_zero() => {
                    Some(SteadyTail::NOT_SERVED)
                }
                Some(_) => trial.tails.get(&phase).copied(),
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
                tail,
                downtime: downtime.total.into(),
                downtime_at_end: downtime.at_end.into(),
                faulty: trial.counted.faulty(phase),
                left_out: left_out.into(),
                without_intervals: without_intervals.into(),
                comparable: trial.counted.comparable(phase) && !trial.lacked_clients(phase),
            });
        }
    }
    summaries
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unserved_requests_count_as_infinitely_slow() {
        let mut latency = Latency::new();
        for _ in 0..98 {
            latency.record_micros(1000);
        }
        let all = |not_served| {
            let all = Quantiles::of_all(&latency, not_served);
            (all.p50, all.p99, all.max)
        };
        let never = f64::INFINITY;
        assert_eq!(all(0), (1.0, 1.0, 1.0));
        assert_eq!(all(2), (1.0, never, never));
        assert_eq!(all(98), (1.0, never, never));
        assert_eq!(all(99), (never, never, never));
        assert_eq!(Quantiles::of_all(&Latency::new(), 1).p50, never);
    }
}
