//! The lengths and the order of windows.

use std::fmt;
use std::time::Duration;

use records::WindowSeries;

/// The maximum time needed to receive the results of a window and to choose the next step.
pub const MAX_DECISION_TIME: Duration = Duration::from_secs(3);

/// How many times longer the windows get when a fault outlasts them.
const LONGER_FACTOR: u32 = 8;

/// The maximum length of lengthened windows. Beyond it, holds take no longer and show more.
const MAX_LONGER: Duration = Duration::from_secs(10);

/// The lengths of the windows of a series and of their washouts. A washout is the start of a window, which is not measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WindowLengths {
    /// The length and the washout of a window with the faults.
    pub on: (Duration, Duration),
    /// The length and the washout of a window without the faults.
    pub off: (Duration, Duration),
}

impl WindowLengths {
    /// How long a pair takes.
    pub fn pair(self) -> Duration {
        self.on.0.saturating_add(self.off.0)
    }
}

/// The windows that an experiment asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WindowPlan {
    /// The minimum number of pairs.
    pub pairs: usize,
    /// The configured lengths of the windows.
    pub given: WindowLengths,
    /// How long the faults are held afterwards, if they are.
    pub hold: Option<Duration>,
}

impl WindowPlan {
    /// Returns the window lengths of a series. Returns `None` if no hold is planned for `Held`, or if `Longer` would
    /// not at least double the given length.
    pub fn lengths(&self, series: WindowSeries) -> Option<WindowLengths> {
        let seconds = |span: Duration| Duration::from_secs(span.as_millis().div_ceil(1000) as u64);
        match series {
            WindowSeries::Given => Some(self.given),
            WindowSeries::Longer => {
                let given = self.given.on.0.max(self.given.off.0);
                let length = seconds(given.saturating_mul(LONGER_FACTOR).min(MAX_LONGER));
                let window = (length, seconds(length / 4));
                (length / 2 >= given).then_some(WindowLengths {
                    on: window,
                    off: window,
                })
            }
            WindowSeries::Held => self.hold.map(|hold| {
                let rest = seconds(hold / 2);
                WindowLengths {
                    on: (hold, self.given.on.1),
                    off: (rest, rest.saturating_sub(seconds(hold / 4))),
                }
            }),
        }
    }
}

/// Windows that follow each other without a pause. Each has a length and a washout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The given number of pairs of short windows, each pair in random order.
    Pairs(WindowSeries, WindowLengths, usize),
    /// The first long window with the faults.
    Hold((Duration, Duration)),
    /// A window with the faults that is not measured. It only gives their probes time.
    Proof(Duration),
    /// A long window without the faults, which forms a pair with the first hold.
    Rest((Duration, Duration)),
    /// A further hold and its rest. Their order is fixed, because two holds in a row would be one of twice the length.
    HeldPair(WindowLengths),
}

impl Step {
    /// Lays out the step's windows from `start` on. `pairs` is the trial's running count of pairs.
    pub fn windows(
        self,
        mut start: Duration,
        pairs: &mut u32,
        mut coin: impl FnMut() -> bool,
    ) -> Vec<PlannedWindow> {
        let mut windows = Vec::new();
        let mut add = |series, pair, faulty, (length, washout)| {
            windows.push(PlannedWindow {
                series,
                pair,
                faulty,
                start,
                length,
                washout,
            });
            start += length;
        };
        let mut next_pair = || {
            *pairs += 1;
            Some(*pairs)
        };
        let held = WindowSeries::Held;
        match self {
            Step::Pairs(series, lengths, count) => {
                for _ in 0..count {
                    let (pair, fault_first) = (next_pair(), coin());
                    for faulty in [fault_first, !fault_first] {
                        add(
                            series,
                            pair,
                            faulty,
                            if faulty { lengths.on } else { lengths.off },
                        );
                    }
                }
            }
            Step::Hold(window) => add(held, None, true, window),
            Step::Proof(length) => add(held, None, true, (length, length)),
            Step::Rest(window) => add(held, next_pair(), false, window),
            Step::HeldPair(lengths) => {
                let pair = next_pair();
                add(held, pair, true, lengths.on);
                add(held, pair, false, lengths.off);
            }
        }
        windows
    }
}

/// A window that is still to be measured. Its times count from the start of the load.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlannedWindow {
    /// The series to which the window belongs.
    pub series: WindowSeries,
    pub(super) pair: Option<u32>,
    /// Whether the faults are active in the window.
    pub faulty: bool,
    /// The start time.
    pub start: Duration,
    pub(super) length: Duration,
    pub(super) washout: Duration,
}

impl PlannedWindow {
    /// Returns the end time.
    pub fn end(&self) -> Duration {
        self.start + self.length
    }
}

impl fmt::Display for PlannedWindow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = if self.faulty { "fault" } else { "fault-free" };
        match self.pair {
            Some(pair) => write!(f, "{what} {pair}"),
            None => write!(f, "{what} held"),
        }
    }
}
