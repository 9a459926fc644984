//! The records of the windows of a paired fault phase.

use vocab::time::TrialTime;
use vocab::units::Span;

use crate::string_enum;

string_enum! {
    /// The kinds of window.
    pub enum WindowSeries {
        /// As long as the experiment says.
        Given = "given",
        /// Several times as long. Only earlier versions ran such windows.
        Longer = "longer",
        /// The faults are held for long. Earlier versions also let the system rest between holds.
        Held = "held",
    }
}

/// One window, with the faults or without.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowRecord {
    /// The series to which the window belongs.
    pub series: WindowSeries,
    /// The one-based number of the window's pair. It is `None` for the hold.
    pub pair: Option<u32>,
    /// Whether the faults were active.
    pub faulty: bool,
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the window, including its washout.
    pub length: Span,
    /// The clients' results after the washout, or `None` if the faults were not switched in time.
    pub measured: Option<WindowSummary>,
    /// 99th percentile of the latency in milliseconds of the requests that ended in the washout.
    pub washout_p99: Option<f64>,
}

impl WindowRecord {
    /// Returns the end time.
    pub fn end(&self) -> TrialTime {
        self.start.plus(self.length)
    }
}

/// The clients' results in one window. Latencies are in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowSummary {
    /// Operations that succeeded.
    pub n: u64,
    /// The number of failed operations. This and the optional fields below are `None` if the load program does not report them.
    pub errors: Option<u64>,
    /// Open loop: operations never sent.
    pub dropped: Option<u64>,
    /// The time that the measured intervals cover.
    pub covered: Span,
    /// Successful operations per second of the covered time.
    pub rps: f64,
    /// The mean latency of successful operations. It is also `None` if none succeeded.
    pub mean: Option<f64>,
    /// The p99 latency of successful operations.
    pub p99: Option<f64>,
    /// The median latency of all requests, which is infinite if it falls on a request that was not served.
    pub p50_of_all: Option<f64>,
    /// The p99 latency of all requests.
    pub p99_of_all: Option<f64>,
}
