//! The lengths and the order of windows.

use std::fmt;
use std::time::Duration;

use records::WindowSeries;

/// The maximum time needed to receive the results of a window and to choose the next step.
pub const MAX_DECISION_TIME: Duration = Duration::from_secs(3);

/// The lengths of the windows of a pair and of their washouts. A washout is the start of a window, which is not measured.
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

/// Windows that follow each other without a pause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The given number of pairs of short windows, each pair in random order.
    Pairs(WindowLengths, usize),
    /// The long window with the faults, with its length and its washout.
    Hold((Duration, Duration)),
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
        match self {
            Step::Pairs(lengths, count) => {
                for _ in 0..count {
                    *pairs += 1;
                    let fault_first = coin();
                    for faulty in [fault_first, !fault_first] {
                        let window = if faulty { lengths.on } else { lengths.off };
                        add(WindowSeries::Given, Some(*pairs), faulty, window);
                    }
                }
            }
            Step::Hold(window) => add(WindowSeries::Held, None, true, window),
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
