//! The data that is recorded during a trial.

mod canary;
mod event;
mod interval;
mod observation;
mod own_metric;
mod probe;
mod sample;
mod slice;
mod trial;
mod validity;
mod waits;
mod window;

pub use canary::CanaryReading;
pub use event::{EventKind, TrialEvent};
pub use interval::{ErrorKind, FailureDetail, Interval, IntervalRow, LatencyFigures, OpKind, Ops};
pub use latency::{Latency, LatencyError, SparseLatency};
pub use observation::{Activity, MemberObservation, ThreadSamples, Traffic};
pub use own_metric::OwnMetric;
pub use probe::{ProbeMoment, ProbeReading};
pub use sample::{NodeSample, SampleScope};
pub use slice::RequestSlice;
pub use trial::{
    AllowedExit, Crash, HistoryVerdict, LoadStart, Parameters, PhaseSpan, TrialRecord, TrialSetup,
    TrialState,
};
pub use validity::{InvalidCause, TrialOutcome, Validity};
pub use waits::{WaitCount, WaitEdge, WaitGraph, WaitNode};
pub use window::{WindowRecord, WindowSeries, WindowSummary};
