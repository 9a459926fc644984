//! Finds out how much a baseline that dipped or was still rising may flatter a system.

use std::collections::BTreeMap;

use vocab::ids::Phase;
use vocab::numbers::{MedianRange, quantile};

use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::scale::{MIN_DUE_REQUESTS, NEGLIGIBLE_FACTOR, SEVERE_THROUGHPUT};
use crate::slot::{TimeSlot, whole_slots};
use crate::summary::PhaseSummary;

/// A system that was still getting faster may go on to gain this power of what it gained within its baseline.
pub(crate) const FURTHER_RISE: i32 = 2;

/// A flaw counts if this share of the trials has it. One in a few trials cannot bring about a pass, because the others must keep
/// the bound too.
const MIN_SHARE_OF_TRIALS: f64 = 2.0 / 3.0;

/// Whether each interval, given as its seconds and its successful requests, is free of a stall and of the catching up after one.
pub(crate) fn are_healthy(intervals: &[(f64, u64)]) -> Vec<bool> {
    let mut rates = Vec::from_iter(intervals.iter().map(|(seconds, ok)| *ok as f64 / seconds));
    rates.sort_by(f64::total_cmp);
    let usual = quantile(&rates, 0.75).unwrap_or(0.0);
    let is_stalled = |index: usize| {
        let (due, served) = (usual * intervals[index].0, intervals[index].1 as f64);
        due - served >= MIN_DUE_REQUESTS && served < SEVERE_THROUGHPUT * due
    };
    let all = || 0..intervals.len();
    let healthy = Vec::from_iter(
        all().map(|index| !is_stalled(index) && !is_stalled(index.saturating_sub(1))),
    );
    if healthy.contains(&true) {
        healthy
    } else {
        all().map(|index| !is_stalled(index)).collect()
    }
}

/// How the service changed within the phases of a trial.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Steadiness {
    /// A typical second of each phase, outside its stalls.
    typical: BTreeMap<Phase, TypicalSecond>,
    /// A typical second of the first third of the baseline, and one of the last.
    ends: [TypicalSecond; 2],
}

/// The medians of the throughput, the median latency and the p99 over some seconds.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct TypicalSecond([Option<f64>; 3]);

impl TypicalSecond {
    fn of(slots: &[&TimeSlot]) -> TypicalSecond {
        TypicalSecond([0, 1, 2].map(|index| {
            let values = slots.iter().filter_map(|slot| {
                [Some(slot.rps()), slot.p50_ms.or(slot.mean_ms), slot.p99_ms][index]
            });
            MedianRange::of(values).map(|values| values.median)
        }))
    }

    fn value(self, metric: &Metric) -> Option<f64> {
        match metric {
            Metric::Throughput => self.0[0],
            Metric::Mean | Metric::P50 => self.0[1],
            _ => self.0[2],
        }
    }
}

impl Steadiness {
    /// Examines the slots of a trial.
    pub fn of(slots: &[TimeSlot]) -> Steadiness {
        let healthy = |phase| {
            let all = whole_slots(slots, phase);
            let counts =
                Vec::from_iter(all.iter().map(|slot| (slot.length.as_secs_f64(), slot.ok)));
            Vec::from_iter(
                all.into_iter()
                    .zip(are_healthy(&counts))
                    .filter_map(|(slot, is_healthy)| is_healthy.then_some(slot)),
            )
        };
        let baseline = healthy(Phase::Baseline);
        let third = baseline.len().div_ceil(3);
        Steadiness {
            typical: Phase::ALL
                .map(|phase| (phase, TypicalSecond::of(&healthy(phase))))
                .into(),
            ends: [&baseline[..third], &baseline[baseline.len() - third..]].map(TypicalSecond::of),
        }
    }

    /// Returns a metric of a typical second of the baseline.
    pub(crate) fn usual(&self, metric: &Metric) -> Option<f64> {
        self.typical.get(&Phase::Baseline)?.value(metric)
    }

    /// The factor by which the whole baseline was worse than its typical second. A latency normally is, so that counts only as far
    /// as the `subject` has no such excess.
    pub(crate) fn dip(
        &self,
        metric: &Metric,
        subject: &PhaseSummary,
        baseline: &PhaseSummary,
    ) -> Option<f64> {
        let typical = |whole: &PhaseSummary| self.typical.get(&whole.phase)?.value(metric);
        let excess = if metric.more_is_better() {
            0.0
        } else {
            (subject.value(metric)? - typical(subject)?).max(0.0)
        };
        Some(metric.harm(baseline.value(metric)? / (typical(baseline)? + excess)))
    }

    /// The factor by which the start was worse than the end. The tail of a second is too noisy, so the median stands for it.
    pub(crate) fn rise(&self, metric: &Metric) -> Option<f64> {
        let metric = if metric.more_is_better() {
            metric
        } else {
            &Metric::P50
        };
        Some(metric.harm(self.ends[0].value(metric)? / self.ends[1].value(metric)?))
            .filter(|rise| rise.is_normal())
    }
}

/// Returns the median of the trials' factors, if most of them are more than negligible.
pub(crate) fn systematic(factors: impl Iterator<Item = f64>) -> Option<f64> {
    let factors = Vec::from_iter(factors.filter(|factor| !factor.is_nan()));
    let flawed = factors
        .iter()
        .filter(|factor| **factor > NEGLIGIBLE_FACTOR)
        .count();
    let all = MedianRange::of(factors)?;
    (flawed as f64 / all.count as f64 >= MIN_SHARE_OF_TRIALS).then_some(all.median)
}

/// Returns the factor by which a system was still getting faster, given that of each trial's baseline. Noise can hide such a rise, so
/// a `gain` under the fault is put down to one, as far as the baselines cannot rule that out.
pub(crate) fn warming_up(rises: &[f64], gain: f64) -> Option<f64> {
    let logs = Vec::from_iter(rises.iter().map(|rise| rise.ln()));
    let possible = moments(&logs)
        .map(|(mean, variance)| (mean + 2.0 * (variance / logs.len() as f64).sqrt()).exp());
    let hidden = possible
        .map(|rise| rise.min(gain))
        .filter(|rise| *rise > NEGLIGIBLE_FACTOR);
    systematic(rises.iter().copied())
        .into_iter()
        .chain(hidden)
        .reduce(f64::max)
}
