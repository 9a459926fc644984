//! The result files of a run, and the statistics computed from them.
//!
//! - [`record`]: the data recorded during a trial: intervals of load, events, samples of nodes and readings of probes;
//! - [`Environment`]: the machines and software of a run;
//! - [`RunDir`], [`TrialWriter`], [`TrialDir`]: the files of a run, which are written incrementally and can be read at any time;
//! - [`Metric`]: the quantities that can be measured and compared;
//! - [`stats`]: statistics over phases, trials and cells, and their definitions;
//! - [`Analysis`]: those statistics for a whole run, with its comparisons and figures;
//! - [`Expectation`]: the bounds that an experiment sets on its results;
//! - [`StoppingRule`]: the rule that ends a measurement;
//! - [`CandidateComparison`]: the comparison of two builds or settings within one run;
//! - [`windows`]: the scheduling of windows in a paired fault phase;
//! - [`figure`]: the measured and published data of an experiment's figures;
//! - [`regression`]: comparisons between runs;
//! - [`audit`]: the weaknesses that an audit has found;
//! - [`explain`]: the inference of what a request waits for;
//! - [`answer`]: the findings of a run in plain words;
//! - [`write_tables`] and [`table`]: the statistics as CSV and as text.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod analysis;
pub mod answer;
mod assertion;
pub mod audit;
pub mod bench;
mod candidate;
mod columns;
mod comparison;
mod csv_export;
mod disk;
mod error;
mod expect;
pub mod explain;
pub mod figure;
mod metric;
pub mod regression;
mod search;
pub mod sheet;
pub mod stats;
mod stopping;
pub mod table;
pub mod windows;

pub use analysis::Analysis;
pub use assertion::Assertion;
pub use candidate::{CandidateComparison, CandidateMetric};
pub use comparison::{ComparisonOutcome, FailureComparison, FailureCount};
pub use csv_export::write_tables;
pub use disk::{RunDir, TrialDir, TrialWriter, replace_file};
pub use error::ResultsError;
pub use expect::{Absence, AbsenceResult, ExpectEntry, Expectation, ExpectationResult, Limit};
pub use metric::Metric;
pub use record::{
    Crash, ErrorKind, EventKind, FailureDetail, HistoryVerdict, Interval, IntervalRow,
    InvalidCause, Latency, LatencyError, LatencyFigures, LoadStart, NodeSample, OpKind, Ops,
    Parameters, PhaseSpan, ProbeMoment, ProbeReading, SampleScope, TrialEvent, TrialOutcome,
    TrialRecord, TrialSetup, TrialState, Validity, WaitCount, WaitEdge, WaitGraph, WaitNode,
    WindowRecord, WindowSeries,
};
pub use record::{Environment, Machine, NodeClock, NodeEnvironment, ProgramVersion};
pub use records as record;
pub use search::{Search, SearchAnswer, SearchPoint};
pub use stopping::{Blocks, Goal, StoppingRule};
