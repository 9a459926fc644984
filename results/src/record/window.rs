//! What is recorded of the windows of a paired fault phase.

use vocab::time::TrialTime;
use vocab::units::Span;

use crate::string_enum::string_enum;

string_enum! {
    /// Windows of one length. A trial goes on to a later series when the fault outlasts the windows of an earlier one.
    pub enum WindowSeries {
        /// As long as the experiment says.
        Given = "given",
        /// Several times as long.
        Longer = "longer",
        /// The faults are held for long, and then the system rests.
        Held = "held",
    }
}

/// One window, with the faults or without.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowRecord {
    /// Which kind of window it is.
    pub series: WindowSeries,
    /// Its pair, from 1; `None` for the first hold, which is paired with the first rest if one follows.
    pub pair: Option<u32>,
    /// Whether the faults were active.
    pub faulty: bool,
    /// When it started.
    pub start: TrialTime,
    /// How long it was, with its washout.
    pub length: Span,
    /// What the clients saw after the washout; `None` if the faults were not switched in time.
    pub measured: Option<WindowSummary>,
    /// 99th percentile of the latency in milliseconds of the requests that ended in the washout.
    pub washout_p99: Option<f64>,
}

impl WindowRecord {
    /// When it ended.
    pub fn end(&self) -> TrialTime {
        self.start.plus(self.length)
    }
}

/// What the clients saw in one window. Latencies are in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowSummary {
    /// Operations that succeeded.
    pub n: u64,
    /// Operations that did not; `None` if the program that made the load does not tell, as for all below.
    pub errors: Option<u64>,
    /// Open loop: operations never sent.
    pub dropped: Option<u64>,
    /// The time that its intervals cover.
    pub covered: Span,
    /// Successful operations per second of that time.
    pub rps: f64,
    /// The mean latency of those that succeeded; `None` when nothing did, too.
    pub mean: Option<f64>,
    /// Their 99th percentile.
    pub p99: Option<f64>,
    /// The median latency of all requests; infinite when that is of one that was not served.
    pub p50_of_all: Option<f64>,
    /// Their 99th percentile.
    pub p99_of_all: Option<f64>,
}
