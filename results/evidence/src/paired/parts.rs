//! The parts of a trial with windows. A reading names those that it compares, so that tables and figures can show the same.

use std::borrow::Cow;
use std::ops::Range;

use records::{Latency, Ops, RequestSlice, WindowSeries};
use vocab::ids::Phase;

use super::log::WindowLog;
use super::pool::Pool;
use super::reading::Reading;
use super::sample::{Sample, by_start};
use crate::metric::Metric;
use crate::steadiness::are_healthy;

/// This many pairs count as the start of a fault. Later ones would dilute a harm that fresh servers suffer only once.
const EARLY_PAIRS: usize = 10;

/// A part of a trial with windows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    /// The time before the first fault, without its stalls.
    Baseline,
    /// The first or the last third of that time.
    BaselineThird {
        last: bool,
    },
    /// The short windows that belong to complete pairs, with the faults or without.
    Paired {
        faulty: bool,
    },
    /// The first short windows of both kinds, from the first fault on.
    Early,
    /// The short windows with the faults.
    Faulty,
    /// The short windows without the faults, after the first with them.
    Free,
    /// The last third of those.
    LateFree,
    FirstHold,
    LaterHolds,
    Rests,
}

/// The parts with the faults, and those that they are compared with.
pub(super) type Sides = [&'static [Part]; 2];

pub(super) const PAIRS: Sides = [
    &[Part::Paired { faulty: true }],
    &[Part::Paired { faulty: false }],
];
pub(super) const HOLDS: &[Part] = &[Part::FirstHold, Part::LaterHolds];

/// The requests on one side of a comparison.
pub(crate) struct Requests {
    pub(crate) served: Latency,
    pub(crate) failed: Option<u64>,
    pub(crate) not_served: u64,
}

/// Returns the index of the side that stands for a phase.
pub(crate) fn side_of(phase: Phase) -> Option<usize> {
    [Phase::Fault, Phase::Baseline]
        .iter()
        .position(|side| *side == phase)
}

impl WindowLog {
    /// Returns the slices of each window of a part, or of each second of the baseline.
    pub(super) fn stretches(&self, part: Part) -> Vec<&[RequestSlice]> {
        let short = |faulty| self.after_first_fault(self.short_series(), faulty);
        let held = |faulty| self.after_first_fault(WindowSeries::Held, faulty);
        match part {
            Part::Baseline => {
                let seconds = || by_start(self.before_first_fault());
                let count = |second: &[RequestSlice]| {
                    (
                        second[0].length.as_secs_f64(),
                        second.iter().map(|slice| slice.ok).sum(),
                    )
                };
                let healthy = are_healthy(&Vec::from_iter(seconds().map(count)));
                seconds()
                    .zip(healthy)
                    .filter_map(|(second, is_healthy)| is_healthy.then_some(second))
                    .collect()
            }
            Part::BaselineThird { last } => {
                let seconds = self.stretches(Part::Baseline);
                let third = seconds.len().div_ceil(3);
                seconds[if last { seconds.len() - third } else { 0 }..][..third].to_vec()
            }
            Part::Paired { faulty } => {
                let pairs = self.pairs(self.short_series()).into_iter();
                pairs
                    .map(|pair| self.between(pair.spans[usize::from(!faulty)]))
                    .collect()
            }
            Part::Early => [true, false]
                .into_iter()
                .flat_map(|faulty| {
                    self.after_first_fault(WindowSeries::Given, faulty)
                        .take(EARLY_PAIRS)
                })
                .collect(),
            Part::Faulty => short(true).collect(),
            Part::Free => short(false).collect(),
            Part::LateFree => short(false).skip(2 * short(false).count() / 3).collect(),
            Part::FirstHold => held(true).take(1).collect(),
            Part::LaterHolds => held(true).skip(1).collect(),
            Part::Rests => held(false).collect(),
        }
    }

    pub(super) fn samples(&self, parts: &[Part], ops: Ops) -> Vec<Sample<'_>> {
        let stretches = parts.iter().flat_map(|part| self.stretches(*part));
        stretches.map(|slices| Sample::of(slices, ops)).collect()
    }

    /// Returns the value on one side of a reading's ratio.
    pub(crate) fn value(&self, reading: &Reading, side: usize) -> Option<f64> {
        self.compared_by(reading)
            .pooled(reading.sides[side], &reading.metric, reading.ops)
    }

    /// Returns a metric of all requests in these parts.
    pub(super) fn pooled(&self, parts: &[Part], metric: &Metric, ops: Ops) -> Option<f64> {
        Some(Pool::new(&self.samples(parts, ops), metric)?.value)
    }

    /// Returns the requests as a reading compares them. Pairs need no correction for the speed of the machine.
    fn compared_by(&self, reading: &Reading) -> Cow<'_, WindowLog> {
        let corrected =
            (reading.sides != PAIRS).then(|| self.at_even_speed(&reading.metric, reading.ops));
        corrected
            .flatten()
            .map_or(Cow::Borrowed(self), |even| Cow::Owned(even.log))
    }

    /// Returns the requests behind the percentiles. Where only one of them has a lasting effect, that one selects them.
    pub(crate) fn requests(&self, readings: &[Reading], ops: Ops, side: usize) -> Option<Requests> {
        let percentiles =
            [Metric::P50, Metric::P99].map(|metric| Reading::find(readings, &metric, ops));
        let reading = percentiles
            .into_iter()
            .flatten()
            .max_by_key(|reading| reading.sides != PAIRS)?;
        let compared = self.compared_by(reading);
        let samples = compared.samples(reading.sides[side], ops);
        let mut served = Latency::new();
        for part in samples.iter().flat_map(|sample| &sample.latencies) {
            part.add_to(&mut served);
        }
        (!samples.is_empty()).then(|| Requests {
            served,
            failed: samples.iter().map(|sample| sample.failed).sum(),
            not_served: samples.iter().map(|sample| sample.not_served).sum(),
        })
    }

    /// Returns the seconds of the rests if they have replaced the baseline as the reference, because the system was still cold.
    pub(crate) fn rests_as_reference(&self, readings: &[Reading]) -> Option<Vec<Range<f64>>> {
        let shown = [Metric::Throughput, Metric::P50]
            .map(|metric| Reading::find(readings, &metric, Ops::All)?.held);
        shown
            .iter()
            .flatten()
            .find(|lasting| lasting.sides[1] == [Part::Rests])?;
        let rests = self.stretches(Part::Rests).into_iter();
        rests
            .map(|slices| Some(slices.first()?.start.seconds()..slices.last()?.end().seconds()))
            .collect()
    }
}
