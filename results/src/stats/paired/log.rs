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

#[cfg(test)]
mod tests {
    use vocab::time::TrialTime;

    use super::*;
    use crate::record::WindowSummary;
    use crate::stats::{Bound, BoundVerdict, PairedRatios};

    /// Adds a window of so many milliseconds, in which the system was as well as in the baseline.
    fn add(
        log: &mut WindowLog,
        series: WindowSeries,
        pair: Option<u32>,
        faulty: bool,
        millis: u64,
    ) {
        let measured = WindowSummary {
            n: millis,
            errors: Some(0),
            dropped: Some(0),
            covered: Span::millis(millis),
            rps: 1000.0,
            mean: Some(2.0),
            p99: Some(5.0),
            p50_of_all: Some(2.0),
            p99_of_all: Some(5.0),
        };
        log.windows.push(WindowRecord {
            series,
            pair,
            faulty,
            start: log
                .windows
                .last()
                .map_or(TrialTime::default(), WindowRecord::end),
            length: Span::millis(millis),
            measured: Some(measured),
            washout_p99: Some(5.0),
        });
    }

    fn add_pairs(log: &mut WindowLog, series: WindowSeries, count: u32, millis: u64) {
        let first = log.windows.len() as u32;
        for pair in first..first + count {
            for faulty in [pair % 3 == 0, pair % 3 != 0] {
                add(log, series, Some(pair), faulty, millis);
            }
        }
    }

    /// Twelve short pairs that show no effect, after `change`. Returns why they are doubted, which must keep them from passing.
    fn doubt(change: impl FnOnce(&mut WindowLog)) -> Option<Outlasting> {
        let mut log = WindowLog {
            baseline: vec![1000.0; 3],
            ..WindowLog::default()
        };
        add_pairs(&mut log, WindowSeries::Given, 12, 500);
        change(&mut log);
        let ratios = PairedRatios::of_log(&log).unwrap();
        let holds = Bound::AtLeast(0.9).judge(ratios.rps) == BoundVerdict::Inside;
        assert_eq!(holds, ratios.choice.outlasted.is_none(), "{ratios:?}");
        ratios.choice.outlasted
    }

    fn hold_up_requests(log: &mut WindowLog) {
        for window in log.windows.iter_mut().filter(|window| !window.faulty) {
            window.washout_p99 = Some(480.0);
        }
    }

    #[test]
    fn each_sign_that_a_fault_outlasts_its_windows_keeps_them_from_passing() {
        assert_eq!(doubt(|_| {}), None);
        assert_eq!(
            doubt(|log| log.leader_changed = true),
            Some(Outlasting::Election)
        );
        assert_eq!(doubt(hold_up_requests), Some(Outlasting::StuckRequests));
        let switch_late = |log: &mut WindowLog| {
            log.windows
                .iter_mut()
                .step_by(4)
                .for_each(|window| window.measured = None);
        };
        assert_eq!(doubt(switch_late), Some(Outlasting::SlowSwitch));
    }

    #[test]
    fn a_hold_must_be_measured_and_end_as_well_as_the_short_windows() {
        let held = |millis, change: fn(WindowSummary) -> Option<WindowSummary>| {
            doubt(|log| {
                add(log, WindowSeries::Held, None, true, millis);
                let hold = log.windows.last_mut().unwrap();
                hold.measured = hold.measured.and_then(change);
            })
        };
        assert_eq!(held(20_000, Some), None);
        assert_eq!(held(20_000, |_| None), Some(Outlasting::UnmeasuredHold));
        assert_eq!(held(5000, |_| None), None, "it only proved the faults");
        let slower = |seen| {
            Some(WindowSummary {
                p50_of_all: Some(4.0),
                ..seen
            })
        };
        assert_eq!(
            held(20_000, slower),
            Some(Outlasting::LateLatency(Span::seconds(20), 2.0))
        );
    }

    #[test]
    fn a_few_longer_windows_do_not_clear_the_doubt_about_short_ones() {
        let with_longer = |pairs| {
            doubt(|log| {
                hold_up_requests(log);
                add_pairs(log, WindowSeries::Longer, pairs, 4000);
            })
        };
        assert_eq!(
            [5, 10].map(with_longer),
            [Some(Outlasting::StuckRequests), None]
        );
    }
}
