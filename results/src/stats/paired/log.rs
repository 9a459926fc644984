//! The windows of one trial, and which of them give its answer. The run asks this while it measures, and the report afterwards.

use std::collections::BTreeMap;

use vocab::units::Span;

use super::{Outlasting, WindowPair};
use crate::record::{WindowRecord, WindowSeries};
use crate::stats::Looks;

/// So many pairs of held windows must all show a late effect before they replace the answer of the short ones.
pub const HELD_PAIRS: usize = 3;

/// A hold of up to this length only proves the faults, and is not measured. It is long enough for the probe of any fault.
pub const PROOF_HOLD: Span = Span::seconds(5);

/// With fewer pairs than this, a fault could outlast longer windows too without a test noticing it.
const TESTED_PAIRS: usize = 10;

/// All that is known of the windows of a trial.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct WindowLog {
    /// In the order of time.
    pub windows: Vec<WindowRecord>,
    /// The throughput in each interval of the baseline, before there was any fault.
    pub baseline: Vec<f64>,
    /// Whether the leader changed after the first window with the faults had begun.
    pub leader_changed: bool,
    /// Whether the measurement may stop early.
    pub sequential: bool,
}

/// Which windows give the answer of a trial, and how far it can be trusted.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowChoice {
    /// The series whose pairs count.
    pub series: WindowSeries,
    /// How long its windows with the faults are.
    pub length: Span,
    /// Why shorter windows were given up.
    pub lengthened: Option<Outlasting>,
    /// Why these may flatter the system too.
    pub outlasted: Option<Outlasting>,
}

impl WindowSeries {
    /// When its pairs are judged. Held windows take as long as trials.
    pub fn looks(self, sequential: bool) -> Looks {
        match self {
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
        let mut first: BTreeMap<u32, (&WindowRecord, Option<bool>)> = BTreeMap::new();
        let (mut pairs, mut before) = (Vec::new(), None::<&WindowRecord>);
        for window in self.of(series) {
            let adjacent = before
                .replace(window)
                .filter(|before| before.end() == window.start);
            let Some(number) = window.pair else { continue };
            let Some((other, switched)) = first.remove(&number) else {
                first.insert(
                    number,
                    (
                        window,
                        adjacent.map(|before| before.faulty != window.faulty),
                    ),
                );
                continue;
            };
            let (free, fault) = if window.faulty {
                (other, window)
            } else {
                (window, other)
            };
            if let Some((free, fault)) = free
                .measured
                .zip(fault.measured)
                .filter(|_| other.faulty != window.faulty)
            {
                pairs.push(WindowPair {
                    number,
                    start: other.start,
                    end: window.end(),
                    fault_first: other.faulty,
                    began_with_switch: switched,
                    free,
                    fault,
                });
            }
        }
        pairs
    }

    /// The last series before the holds.
    pub fn short_series(&self) -> WindowSeries {
        match self.pairs(WindowSeries::Longer).len() > 1 {
            true => WindowSeries::Longer,
            false => WindowSeries::Given,
        }
    }

    /// Why the short windows do not show what the faults do in the long run, if that is so.
    pub fn short_windows_mislead(&self) -> Option<Outlasting> {
        let short = self.short_series();
        self.carry_over(short).or_else(|| self.late_effect(short))
    }

    /// Which windows give the answer; `None` if there are none.
    pub fn choice(&self) -> Option<WindowChoice> {
        let (short, mislead) = (self.short_series(), self.short_windows_mislead());
        let (series, lengthened, outlasted) = match mislead {
            Some(_) if self.pairs(WindowSeries::Held).len() >= HELD_PAIRS => {
                (WindowSeries::Held, mislead, None)
            }
            _ if short == WindowSeries::Longer => {
                let lengthened = self.carry_over(WindowSeries::Given);
                let is_tested = self.pairs(short).len() >= TESTED_PAIRS;
                (
                    short,
                    lengthened,
                    mislead.or(lengthened.filter(|_| !is_tested)),
                )
            }
            _ => (short, None, mislead),
        };
        Some(WindowChoice {
            series,
            length: self.of(series).find(|window| window.faulty)?.length,
            lengthened,
            outlasted: self
                .lasting_change(series)
                .or(outlasted)
                .or(self.unmeasured_hold()),
        })
    }
}
