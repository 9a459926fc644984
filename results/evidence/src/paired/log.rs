//! The windows of one trial. The run consults them while it measures, and the report afterwards.

use std::collections::BTreeSet;

use records::{Ops, RequestSlice, WindowRecord, WindowSeries};
use vocab::time::TrialTime;
use vocab::units::Span;

use super::WindowPair;
use super::parts::Part;
use crate::summary::judged_operations;

/// The windows of a trial and their requests.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct WindowLog {
    /// The windows in the order of time.
    pub windows: Vec<WindowRecord>,
    /// The requests of the baseline and of the measured part of each window, in the order of time.
    pub slices: Vec<RequestSlice>,
    /// Whether the leader changed after the first window with the faults had begun.
    pub leader_changed: bool,
    /// Whether the measurement may stop early.
    pub sequential: bool,
    /// Whether the load has a fixed rate.
    pub fixed_rate: bool,
}

impl WindowLog {
    /// The windows of a series.
    pub fn of(&self, series: WindowSeries) -> impl Iterator<Item = &WindowRecord> + Clone {
        self.windows
            .iter()
            .filter(move |window| window.series == series)
    }

    /// The pairs of which both windows were measured.
    pub fn pairs(&self) -> Vec<WindowPair> {
        let windows = Vec::from_iter(self.of(self.short_series()));
        // The first hold of an earlier version has no number, and belongs to the rest after it.
        let pairs =
            windows.chunk_by(|window, next| window.pair.is_none() || window.pair == next.pair);
        let pairs = pairs.filter_map(|pair| {
            let [fault, free] =
                [true, false].map(|faulty| pair.iter().find(|window| window.faulty == faulty));
            let (fault, free) = fault.zip(free)?;
            Some(WindowPair {
                number: free.pair?,
                spans: [fault, free].map(|window| (window.start, window.end())),
                free: free.measured?,
                fault: fault.measured?,
            })
        });
        pairs.collect()
    }

    /// The length of the longest measured window with the faults.
    pub(crate) fn longest_fault(&self) -> Option<Span> {
        let measured = self
            .windows
            .iter()
            .filter(|window| window.faulty && window.measured.is_some());
        measured.map(|window| window.length).max()
    }

    /// Whether there were windows, but neither a pair nor a hold could be measured.
    pub(crate) fn has_nothing_measured(&self) -> bool {
        !self.windows.is_empty() && self.pairs().is_empty() && self.stretches(Part::Hold).is_empty()
    }

    /// The series whose pairs count. Earlier versions could go on to longer windows, and to holds with rests between them.
    pub(super) fn short_series(&self) -> WindowSeries {
        let measured = |series| {
            self.of(series)
                .filter(|window| window.measured.is_some())
                .count()
        };
        if measured(WindowSeries::Held) > 5 {
            WindowSeries::Held
        } else if measured(WindowSeries::Longer) > 3 {
            WindowSeries::Longer
        } else {
            WindowSeries::Given
        }
    }

    /// All operations together, and then each kind of a mix that is frequent enough to be judged by itself.
    pub fn judged_ops(&self) -> Vec<Ops> {
        let baseline = self.before_first_fault();
        let served = |op: &Ops| {
            baseline
                .iter()
                .filter(|slice| slice.op == *op)
                .map(|slice| slice.ok)
                .sum()
        };
        let kinds = BTreeSet::from_iter(baseline.iter().map(|slice| slice.op));
        judged_operations(kinds.iter().map(|op| (*op, served(op))))
    }

    /// The slices whose middle lies between two moments.
    pub fn between(&self, (start, end): (TrialTime, TrialTime)) -> &[RequestSlice] {
        let before_end = &self.slices[..self.slices.partition_point(|slice| slice.middle() < end)];
        &before_end[before_end.partition_point(|slice| slice.middle() < start)..]
    }

    /// The slices that no fault can have touched.
    pub(super) fn before_first_fault(&self) -> &[RequestSlice] {
        match self.windows.iter().find(|window| window.faulty) {
            Some(first) => self.between((TrialTime::default(), first.start)),
            None => &self.slices,
        }
    }

    /// The slices of each measured window of one kind, from the first fault on.
    pub(super) fn after_first_fault(
        &self,
        series: WindowSeries,
        faulty: bool,
    ) -> impl Iterator<Item = &[RequestSlice]> {
        self.windows
            .iter()
            .skip_while(|window| !window.faulty)
            .filter(move |window| {
                window.series == series && window.faulty == faulty && window.measured.is_some()
            })
            .map(|window| self.between((window.start, window.end())))
    }
}
