//! The windows of one trial. The run consults them while it measures, and the report afterwards.

use std::collections::BTreeSet;

use records::{Ops, RequestSlice, WindowRecord, WindowSeries};
use vocab::time::TrialTime;
use vocab::units::Span;

use super::parts::Part;
use super::ratios::of_summaries;
use super::{Outlasting, WindowPair};
use crate::metric::Metric;
use crate::ratio::Looks;
use crate::summary::judged_operations;

/// The number of pairs of a hold and a rest that can replace the result of the short windows. Holds are slow, but the
/// interval of two pairs is too wide to be useful.
pub const HELD_PAIRS: usize = 3;

/// How many pairs the test for carry-over needs on each side. It compares intervals, and those of fewer pairs say little.
const MIN_TESTED_PAIRS: usize = 3;

/// The factors by which carry-over must change a metric to be worth longer windows. The holds catch a smaller one.
const MIN_CARRY_OVER: [(Metric, f64); 2] = [(Metric::Throughput, 1.1), (Metric::P50, 1.25)];

/// If a smaller share of the pairs could be measured, the faults switch too slowly for the windows. A higher share would
/// reject the windows for an occasional late switch.
const MIN_MEASURED_SHARE: f64 = 0.75;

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

impl Looks {
    /// Returns the schedule on which the pairs of a series are judged. Held windows take as long as trials, and use
    /// their schedule.
    pub fn of_series(series: WindowSeries, sequential: bool) -> Looks {
        match series {
            WindowSeries::Given | WindowSeries::Longer => Looks::of_windows(sequential),
            WindowSeries::Held => Looks::of_trials(sequential),
        }
    }
}

impl WindowLog {
    /// The windows of a series.
    pub fn of(&self, series: WindowSeries) -> impl Iterator<Item = &WindowRecord> + Clone {
        self.windows
            .iter()
            .filter(move |window| window.series == series)
    }

    /// The pairs of a series of which both windows were measured.
    pub fn pairs(&self, series: WindowSeries) -> Vec<WindowPair> {
        let windows = Vec::from_iter(self.of(series));
        let (mut pairs, mut index) = (Vec::new(), 0);
        while let [first, second, ..] = windows[index..] {
            // The first hold has no number, because it gets its rest only if that turns out to be needed.
            let number = second
                .pair
                .filter(|number| first.pair.is_none_or(|own| own == *number));
            let Some(number) = number.filter(|_| first.faulty != second.faulty) else {
                index += 1;
                continue;
            };
            let before = windows[..index]
                .last()
                .filter(|before| before.end() == first.start);
            let (free, fault) = if first.faulty {
                (second, first)
            } else {
                (first, second)
            };
            pairs.extend(free.measured.zip(fault.measured).map(|seen| WindowPair {
                number,
                spans: [fault, free].map(|window| (window.start, window.end())),
                began_with_switch: before.map(|before| before.faulty != first.faulty),
                free: seen.0,
                fault: seen.1,
            }));
            index += 2;
        }
        pairs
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
        !self.windows.is_empty()
            && self.pairs(self.short_series()).is_empty()
            && self.stretches(Part::FirstHold).is_empty()
    }

    /// The last series before the holds.
    pub fn short_series(&self) -> WindowSeries {
        if self.pairs(WindowSeries::Longer).len() > 1 {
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

    /// Why the windows of a series are too short to be independent of each other, if they are.
    pub fn too_short(&self, series: WindowSeries) -> Option<Outlasting> {
        let pairs = self.pairs(series);
        let begun = self.of(series).count() / 2;
        if begun >= MIN_TESTED_PAIRS && (pairs.len() as f64) < MIN_MEASURED_SHARE * begun as f64 {
            return Some(Outlasting::SlowSwitch);
        }
        // In a pair that begins with a switch, each window follows one of the other kind. In any other pair, both follow the
        // same kind, and what that carries over cancels. A coin has sorted the pairs into these groups, so nothing else sets
        // them apart, and this test works on a machine that is too noisy for a comparison with the baseline.
        let group = |metric: &Metric, switched: bool| {
            let group = pairs
                .iter()
                .filter(|pair| pair.began_with_switch == Some(switched));
            let ratio = of_summaries(group, metric, Looks::of_series(series, self.sequential))?;
            let (low, high) = ratio.interval.filter(|_| ratio.count >= MIN_TESTED_PAIRS)?;
            Some([low, ratio.estimate, high])
        };
        let differs = |(metric, factor): &(Metric, f64)| {
            let is_above = |upper: [f64; 3], lower: [f64; 3]| {
                upper[0] > lower[2] && upper[1] > lower[1] * factor
            };
            let groups = group(metric, true).zip(group(metric, false));
            groups.is_some_and(|(switched, steady)| {
                is_above(switched, steady) || is_above(steady, switched)
            })
        };
        MIN_CARRY_OVER
            .iter()
            .any(differs)
            .then_some(Outlasting::CarryOver)
    }
}
