use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::{AnswerTimes, Latency, Stretches};
use crate::string_enum;

string_enum! {
    /// A kind of operation, as the clients see it.
    pub enum OpKind {
        /// Sets a key.
        Write = "write",
        /// Gets a key.
        Read = "read",
        /// Gets several keys in their order.
        Scan = "scan",
        /// Gets a key, and then sets it.
        Modify = "modify",
    }
}

/// The operations that a statistic covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Ops {
    /// All kinds together. In an interval, this means that the load program does not distinguish them.
    All,
    /// Only the operations of one kind.
    Only(OpKind),
}

const ALL_KINDS: &str = "all";

impl From<OpKind> for Ops {
    fn from(kind: OpKind) -> Ops {
        Ops::Only(kind)
    }
}

impl fmt::Display for Ops {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ops::All => f.pad(ALL_KINDS),
            Ops::Only(kind) => kind.fmt(f),
        }
    }
}

impl FromStr for Ops {
    type Err = String;

    fn from_str(text: &str) -> Result<Ops, String> {
        match text {
            ALL_KINDS => Ok(Ops::All),
            kind => kind.parse().map(Ops::Only),
        }
    }
}

impl From<Ops> for String {
    fn from(ops: Ops) -> String {
        ops.to_string()
    }
}

impl TryFrom<String> for Ops {
    type Error = String;

    fn try_from(text: String) -> Result<Ops, String> {
        text.parse()
    }
}

string_enum! {
    /// Why an operation did not succeed.
    pub enum ErrorKind {
        /// No answer within the operation's time.
        Timeout = "timeout",
        /// The connection could not be made or broke; whether the operation took effect is unknown.
        Connection = "connection",
        /// The server named another one to ask (`-MOVED`, not leader).
        Redirect = "redirect",
        /// The server knows of no leader, or the cluster is down (`-CLUSTERDOWN`).
        ClusterDown = "cluster-down",
        /// The server refused for lack of room (queue or memory full).
        Overload = "overload",
        /// Any other error that the server answered.
        Server = "server",
        /// An answer that the protocol does not allow here.
        Protocol = "protocol",
        /// The program that made the load does not tell.
        Unknown = "unknown",
    }
}

impl ErrorKind {
    /// Returns all kinds except `Unknown`.
    pub fn known() -> impl Iterator<Item = ErrorKind> {
        let all = ErrorKind::ALL.into_iter();
        all.filter(|kind| *kind != ErrorKind::Unknown)
    }
}

/// The level of detail at which failed operations are reported, from most to least.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum FailureDetail {
    /// Failures are counted by reason, as depbench's own clients do.
    #[default]
    Reasons,
    /// Only the number of failures is known.
    Count,
    /// The load program does not report failures.
    Nothing,
}

/// Summary latencies in milliseconds, from a load program that reports no distribution.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct LatencyFigures {
    /// The mean latency.
    pub mean: Option<f64>,
    /// The median latency.
    pub p50: Option<f64>,
    /// The 99th percentile.
    pub p99: Option<f64>,
    /// The highest latency.
    pub max: Option<f64>,
}

/// What the clients asked for in an interval, whenever the answers came.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Demand {
    /// The number of operations that were due.
    pub due: u64,
    /// For how long all clients together waited for answers, in milliseconds.
    pub waited_ms: f64,
    /// How many of the interval's errors and dropped requests were only still waiting when their phase ended.
    pub unanswered: u64,
    /// For how long the first of those had waited, in milliseconds.
    pub unanswered_ms: f64,
    /// When a request failed or waited that was sent after the last success. Files keep only the resulting [`crate::Gap`]s.
    pub asked: Stretches,
}

/// The clients' results for one kind of operation over a short period (usually a second) within one phase.
///
/// An operation belongs to the interval in which it ended. Each kind of operation in the workload gets its own interval
/// for the same period, even if nothing succeeded in it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Interval<L = Latency> {
    /// The phase that contains the interval.
    pub phase: Phase,
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the interval.
    pub length: Span,
    /// The kind of operation.
    pub op: Ops,
    /// Operations that succeeded.
    pub ok: u64,
    /// The number of failed operations by reason. Reasons that did not occur are absent.
    pub errors: BTreeMap<ErrorKind, u64>,
    /// The level of detail of `errors`, `late` and `dropped`. Unknown counts are stored as zero.
    #[serde(default)]
    pub failures: FailureDetail,
    /// Open loop: operations sent after their intended moment because no connection was free.
    pub late: u64,
    /// Open loop: operations never sent, because too many were waiting already.
    pub dropped: u64,
    /// The latencies of successful operations. An open loop measures them from the intended start time.
    pub latency: L,
    /// The summary latencies, if there is no distribution. A row that was read from a file always has the maximum.
    #[serde(default)]
    pub figures: LatencyFigures,
    /// The shortest time from sending an operation to its success, in milliseconds. It excludes any wait for a free client.
    #[serde(default)]
    pub fastest_ms: Option<f64>,
    /// When the successful operations ended, which shows the exact length of an outage.
    #[serde(default)]
    pub answered: Option<AnswerTimes>,
    /// What was asked for. It is known only if depbench sent the requests, and earlier versions did not store it.
    #[serde(default)]
    pub demand: Option<Demand>,
}

/// An interval read from `intervals.csv`: its latencies are in `latency.hlog`.
pub type IntervalRow = Interval<()>;

impl Interval {
    /// Creates an empty interval.
    pub fn new(phase: Phase, start: TrialTime, length: Span, op: impl Into<Ops>) -> Interval {
        Interval {
            phase,
            start,
            length,
            op: op.into(),
            ok: 0,
            errors: BTreeMap::new(),
            failures: FailureDetail::default(),
            late: 0,
            dropped: 0,
            latency: Latency::new(),
            figures: LatencyFigures::default(),
            fastest_ms: None,
            answered: None,
            demand: None,
        }
    }

    /// Returns the interval without its distribution.
    pub fn row(&self) -> IntervalRow {
        IntervalRow {
            phase: self.phase,
            start: self.start,
            length: self.length,
            op: self.op,
            ok: self.ok,
            errors: self.errors.clone(),
            failures: self.failures,
            late: self.late,
            dropped: self.dropped,
            latency: (),
            figures: LatencyFigures {
                max: self.latency.max_ms().or(self.figures.max),
                ..self.figures
            },
            fastest_ms: self.fastest_ms,
            answered: self.answered.clone(),
            demand: self.demand.clone(),
        }
    }

    /// Notes that an operation succeeded at this time.
    pub fn note_answer(&mut self, at: TrialTime) {
        let times = self.answered.get_or_insert_with(|| AnswerTimes::only(at));
        times.note(at);
    }

    /// Adds the results of other clients for the same period.
    pub fn merge(&mut self, other: &Interval) {
        self.ok += other.ok;
        self.late += other.late;
        self.dropped += other.dropped;
        for (kind, errors) in &other.errors {
            *self.errors.entry(*kind).or_default() += errors;
        }
        self.failures = self.failures.max(other.failures);
        self.latency.merge(&other.latency);
        match (&mut self.answered, &other.answered) {
            (Some(own), Some(theirs)) => own.merge(theirs),
            (None, theirs) => self.answered.clone_from(theirs),
            (Some(_), None) => {}
        }
        if let Some((own, theirs)) = self.demand.as_mut().zip(other.demand.as_ref()) {
            own.due += theirs.due;
            own.waited_ms += theirs.waited_ms;
            own.unanswered += theirs.unanswered;
            own.unanswered_ms = own.unanswered_ms.max(theirs.unanswered_ms);
            own.asked.merge(&theirs.asked);
        }
        self.fastest_ms = self
            .fastest_ms
            .into_iter()
            .chain(other.fastest_ms)
            .reduce(f64::min);
        // Percentiles cannot be merged.
        self.figures = LatencyFigures::default();
    }
}

impl<L> Interval<L> {
    /// Successful operations per second.
    pub fn rps(&self) -> f64 {
        self.ok as f64 / self.length.as_secs_f64().max(1e-9)
    }

    /// Returns the total number of reported failures.
    pub fn error_count(&self) -> u64 {
        self.errors.values().sum()
    }

    /// Returns the number of failed operations, or `None` if the load does not report it.
    pub fn known_errors(&self) -> Option<u64> {
        (self.failures != FailureDetail::Nothing).then(|| self.error_count())
    }

    /// Returns the number of operations that were never sent, or `None` if the load does not report it.
    pub fn known_dropped(&self) -> Option<u64> {
        self.if_detailed(self.dropped)
    }

    /// Returns the number of operations that were sent late, or `None` if the load does not report it.
    pub fn known_late(&self) -> Option<u64> {
        self.if_detailed(self.late)
    }

    /// Returns `number` only if failures are reported in full detail, as depbench's own clients do.
    pub fn if_detailed(&self, number: u64) -> Option<u64> {
        (self.failures == FailureDetail::Reasons).then_some(number)
    }
}

/// How much of an interval of this length may lie outside of the phase or the fault that it is counted for.
///
/// It is a quarter of an interval of up to a second. A quarter of the ten seconds between the lines of some load programs
/// would make an outage look like a slowdown, so long intervals get only a twentieth.
pub fn tolerated_overhang(length: Duration) -> Duration {
    (length.min(Duration::from_secs(1)) / 4).max(length / 20)
}
