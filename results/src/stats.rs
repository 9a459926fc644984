//! The statistics of a run, which use these definitions:
//!
//! - **Counted intervals** of a phase are those in which its faults were active or, if it has no faults, those in which
//!   none was active.
//! - **Throughput** (rps) is the number of successful operations in the counted intervals, divided by the time that they cover.
//! - **p50 … p99.9 and max** come from the merged histograms of those operations, and never from an average of
//!   percentiles. Latencies have three significant digits.
//! - **Latencies of all requests** also include the requests that were not served, as slower than any other. All
//!   latency ratios use these.
//! - **Median, min and max over trials** are computed from one value for each trial.
//! - **The ratio to the baseline** divides each trial's phase by the baseline of the *same* trial, so that differences
//!   between trials cancel. The median of these ratios is reported, with a 95 % interval if there are at least two
//!   trials ([`Ratio`]).
//! - **Degradation** is one minus the throughput ratio of the fault phase.
//! - **Recovery time** runs from the clearing of the last fault to the start of the first whole interval with normal
//!   throughput. Normal means above the mean of the baseline's intervals less one standard deviation, and above half of
//!   that mean. Its resolution is one interval.
//! - **An unavailability window** consists of consecutive intervals in which some kind of operation never succeeded.
//! - **Time to leader change** runs from when the first fault took effect to the next change of leader.
//! - **Paired windows** switch the faults on and off in random order. Windows with the faults are compared with those
//!   without, pair by pair, over all valid trials ([`PairedRatios`]).
//!
//! A trial is invalid if no client was served in its baseline, or at the end of it. Invalid and incomplete trials are
//! listed with their reason, and are excluded from all statistics over trials. A trial in which a member crashed after
//! a fault was injected is excluded too, but the crash is a result of its cell ([`Crashes`]).

mod baseline;
mod bound;
mod caveats;
mod cell;
mod cpu_usage;
mod crashes;
mod diagnosis;
mod downtime;
mod effects;
mod estimate;
mod fault_activity;
pub(crate) mod interference;
mod locality;
mod lost_time;
mod operation;
mod paired;
mod phase;
pub(crate) mod ratio;
mod resource_loss;
mod starvation;
mod tail;
mod trial;
mod trial_data;
mod turns;
mod warmup;

pub use bound::{Bound, BoundVerdict};
pub(crate) use cell::looks;
pub use cell::{CellAnalysis, CellPhase};
pub use cpu_usage::BaselineCpu;
pub use crashes::Crashes;
pub use diagnosis::{
    Cause, CellDiagnosis, DeadComparison, Diagnosis, LateService, Repeated, Sighting, Symptom,
};
pub use effects::{Effects, Outage, Recovery};
pub use estimate::Estimate;
pub(crate) use estimate::TrialValues;
pub use interference::{Interference, InterferenceSource};
pub use locality::{HealthyNodes, Locality, Resource};

pub use paired::{
    Gap, HELD_PAIRS, LastingEffect, Outlasting, PairedRatios, Reading, WindowChoice, WindowLog,
    WindowPair,
};
pub(crate) use paired::{p99_ms, summarise_window};
pub use phase::{PhaseSummary, Quantiles};
pub use ratio::{Average, Looks, Pair, Ratio};
pub use resource_loss::{LimitedResource, ResourceLoss};
pub use starvation::Starvation;
pub use tail::SteadyTail;
pub use trial::TrialAnalysis;
pub use trial_data::{TimeSlot, TrialData};
pub use turns::Turn;

pub use records::{Ops, WindowSummary, tolerated_overhang};
pub use vocab::numbers::MedianRange;
