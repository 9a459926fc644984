//! What a run leaves on disk, and all statistics on it.
//!
//! - [`record`]: what is recorded while a trial goes: intervals of load, events, samples of nodes, readings of probes;
//! - [`Environment`]: where and with what a run was made;
//! - [`RunDir`], [`TrialWriter`], [`TrialDir`]: the files of a run, written as it goes and read at any time;
//! - [`Metric`]: what can be measured and compared;
//! - [`stats`]: what the numbers over phases, trials and cells are, and what they mean;
//! - [`Expectation`]: what an experiment expects of its outcome;
//! - [`StoppingRule`]: when it has measured enough; [`CandidateComparison`]: two builds or settings within one run;
//! - [`windows`]: which windows a paired fault phase measures next;
//! - [`figure`]: the numbers of figures that it describes, beside published ones;
//! - [`regression`]: runs against each other;
//! - [`audit`]: the weaknesses that an audit has found;
//! - [`explain`]: what a request waits for;
//! - [`answer`]: what a run has found, in plain words;
//! - [`write_tables`]: the statistics as CSV; [`table`]: as text.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod answer;
mod assertion;
pub mod audit;
pub mod bench;
mod candidate;
mod columns;
mod comparison;
mod disk;
mod environment;
mod error;
mod expect;
pub mod explain;
pub mod figure;
mod locality_table;
mod metric;
pub mod record;
pub mod regression;
mod search;
pub mod sheet;
pub mod stats;
mod stopping;
mod string_enum;
pub mod table;
mod tables;
mod wall_text;
pub mod windows;

pub use assertion::Assertion;
pub use candidate::{CandidateComparison, CandidateMetric};
pub use comparison::{ComparisonOutcome, FailureComparison, FailureCount};
pub use disk::{RunDir, TrialDir, TrialWriter, replace_file};
pub use environment::{Environment, Machine, NodeClock, NodeEnvironment, ProgramVersion};
pub use error::ResultsError;
pub use expect::{Absence, AbsenceResult, ExpectEntry, Expectation, ExpectationResult, Limit};
pub use metric::Metric;
pub use record::{
    Crash, ErrorKind, EventKind, FailureDetail, HistoryVerdict, Interval, IntervalRow,
    InvalidCause, Latency, LatencyError, LatencyFigures, LoadStart, NodeSample, OpKind, Ops,
    Parameters, PhaseSpan, ProbeMoment, ProbeReading, SampleScope, TrialEvent, TrialRecord,
    TrialSetup, TrialState, Validity, WaitCount, WaitEdge, WaitGraph, WaitNode, WindowRecord,
    WindowSeries,
};
pub use search::{Search, SearchAnswer, SearchPoint};
pub use stopping::{Blocks, Goal, StoppingRule};
pub use tables::write_tables;
