//! The parts of a trial with windows. A reading names those that it compares, so that tables and figures can show the same.

use records::{Latency, Ops, RequestSlice, WindowSeries};
use vocab::ids::Phase;

use super::log::WindowLog;
use super::pool::Pool;
use super::reading::Reading;
use super::sample::Sample;
use crate::metric::Metric;

/// A part of a trial with windows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    /// The time before the first fault.
    Baseline,
    /// The short windows that belong to complete pairs, with the faults or without.
    Paired { faulty: bool },
    /// The short windows with the faults.
    Faulty,
    /// The short windows without the faults, after the first with them.
    Free,
    /// The short windows of both kinds, from the first with the faults.
    Short,
    /// The time without the faults between the holds of earlier versions.
    Rests,
    /// The hold. Earlier versions had several.
    Hold,
}

/// The part with the faults, and the one that it is compared with.
pub(super) type Sides = [Part; 2];

pub(super) const PAIRS: Sides = [
    Part::Paired { faulty: true },
    Part::Paired { faulty: false },
];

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
    /// Returns the slices of each window of a part.
    pub(super) fn stretches(&self, part: Part) -> Vec<&[RequestSlice]> {
        let short = |faulty| self.after_first_fault(self.short_series(), faulty);
        match part {
            Part::Baseline => {
                Vec::from_iter(Some(self.before_first_fault()).filter(|all| !all.is_empty()))
            }
            Part::Paired { faulty } => {
                let spans = self
                    .pairs()
                    .into_iter()
                    .map(|pair| pair.spans[usize::from(!faulty)]);
                spans.map(|span| self.between(span)).collect()
            }
            Part::Faulty => short(true).collect(),
            Part::Free => short(false).collect(),
            Part::Short => short(true).chain(short(false)).collect(),
            Part::Rests => self.after_first_fault(WindowSeries::Held, false).collect(),
            Part::Hold => self.after_first_fault(WindowSeries::Held, true).collect(),
        }
    }

    /// Returns a sample for each window of a part.
    pub(super) fn samples(&self, part: Part, ops: Ops) -> Vec<Sample<'_>> {
        let stretches = self.stretches(part).into_iter();
        stretches.map(|slices| Sample::of(slices, ops)).collect()
    }

    /// Returns a sample for each second of a part.
    pub(super) fn seconds(&self, part: Part, ops: Ops) -> Vec<Sample<'_>> {
        let stretches = self.stretches(part).into_iter();
        stretches
            .flat_map(|slices| Sample::each(slices, ops))
            .collect()
    }

    /// Returns the value on one side of a reading's ratio.
    pub(crate) fn value(&self, reading: &Reading, side: usize) -> Option<f64> {
        self.pooled(reading.sides[side], &reading.metric, reading.ops)
    }

    /// Returns a metric of all requests in a part.
    pub(super) fn pooled(&self, part: Part, metric: &Metric, ops: Ops) -> Option<f64> {
        Some(Pool::new(&self.samples(part, ops), metric)?.value)
    }

    /// Returns the requests behind the percentiles. Where only one of them has a lasting effect, that one selects them.
    pub(crate) fn requests(&self, readings: &[Reading], ops: Ops, side: usize) -> Option<Requests> {
        let percentiles =
            [Metric::P50, Metric::P99].map(|metric| Reading::find(readings, &metric, ops));
        let reading = percentiles
            .into_iter()
            .flatten()
            .max_by_key(|reading| reading.sides != PAIRS)?;
        let samples = self.samples(reading.sides[side], ops);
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
}
