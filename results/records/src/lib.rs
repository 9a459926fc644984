//! The data that is recorded during a run. The load and the agents produce it, and [`RunDir`] stores it.

mod answer_times;
mod canary;
mod contents;
mod convert;
mod disk;
mod environment;
mod error;
mod event;
mod format;
mod gap;
mod interval;
mod observation;
mod own_metric;
mod probe;
mod quorum_test;
mod read_back;
mod sample;
mod server_cpus;
mod stopping;
mod stretches;
mod string_enum;
mod topic;
mod trial;
mod validity;
mod waits;
pub mod wall_text;

pub use answer_times::AnswerTimes;
pub use canary::CanaryReading;
pub use contents::TrialContents;
pub use disk::{
    LogLine, RunDir, TrialDir, TrialWriter, create_file, read_json, replace_file, subdirectories,
    write_atomically, write_json, write_named_file,
};
pub use environment::{Environment, Machine, NodeClock, NodeEnvironment, ProgramVersion};
pub use error::ResultsError;
pub use event::{EventKind, TrialEvent};
pub use format::RunFormat;
pub use gap::{Gap, GapFinder};
pub use interval::{
    Demand, ErrorKind, FailureDetail, Interval, IntervalRow, LatencyFigures, OpKind, Ops,
    tolerated_overhang,
};
pub use latency::{Latency, LatencyError, SparseLatency};
pub use observation::{Activity, MemberObservation, ThreadSamples, Traffic};
pub use own_metric::OwnMetric;
pub use probe::{ProbeMoment, ProbeReading};
pub use quorum_test::QuorumTest;
pub use read_back::{CheckedWrite, WriteTally};
pub use sample::{Counter, NodeSample, SampleScope};
pub use server_cpus::ServerCpus;
pub use stopping::{Goal, StoppingRule};
pub use stretches::Stretches;
pub use topic::Topic;
pub use trial::{
    AllowedExit, Crash, Design, HistoryVerdict, LoadStart, Parameters, PhaseSpan, TrialRecord,
    TrialSetup, TrialState,
};
pub use validity::{InvalidCause, TrialOutcome, Validity};
pub use waits::{WaitCount, WaitEdge, WaitGraph, WaitNode};
