//! All statistics on a run.
//!
//! - **what counts of a phase**: the intervals in which its faults were in force; of a phase without faults, those in
//!   which none was.
//! - **throughput** (rps): operations that succeeded in them, divided by the time that they cover.
//! - **p50 … p99.9, max**: of all operations that succeeded in them, from their merged histograms; never an average of
//!   percentiles. Latencies are good to three digits.
//! - **latencies of all requests**: the same, in which a request that was not served took longer than any that was. All
//!   ratios of latencies are of these.
//! - **median, min, max over trials**: each trial gives one number, the spread is that of these numbers.
//! - **ratio to the baseline**: each trial's phase is divided by the baseline of the *same* trial, so that what differs
//!   between trials cancels; the median of these ratios is given with its 95 % interval from two trials on
//!   ([`Ratio`]).
//! - **degradation**: one minus the throughput ratio of the fault phase.
//! - **recovery time**: from the moment the last fault was cleared to the start of the first whole interval whose
//!   throughput is normal: above the baseline's mean less one standard deviation (of its intervals), and above half of
//!   that mean. As fine as the intervals.
//! - **unavailability window**: consecutive intervals in which no operation of any kind succeeded.
//! - **time to leader change**: from the moment the first fault was in place to the first change of leader after it.
//!
//! - **paired windows**: a fault phase in which the faults come and go in random order. The windows with them are compared
//!   with those without them, pair by pair, over all valid trials ([`PairedRatios`]).
//!
//! A trial is invalid if no client was served in its baseline, or none at the end of it. Invalid and incomplete trials
//! are listed with their reason and count in none of the numbers over trials. Neither does a trial in which a member
//! crashed after a fault was injected, but that is a result of its cell ([`Crashes`]).

mod analysis;
mod baseline;

mod bound;
mod caveats;
mod cell;
mod cpu_usage;
mod crashes;
mod diagnosis;
mod downtime;
mod effects;
mod fault_activity;
pub(crate) mod interference;
mod locality;
mod lost_time;
mod median_range;
mod operation;
mod paired;
mod phase;
pub(crate) mod ratio;
mod resource_loss;
mod starvation;
mod tail;
mod trial_data;
mod turns;
mod warmup;

pub use analysis::{Analysis, TrialAnalysis};
pub use bound::{Bound, BoundVerdict};
pub(crate) use cell::looks;
pub use cell::{CellAnalysis, CellPhase};
pub use cpu_usage::BaselineCpu;
pub use crashes::Crashes;
pub use diagnosis::{
    Cause, CellDiagnosis, DeadComparison, Diagnosis, LateService, Repeated, Sighting, Symptom,
};
pub use effects::{Effects, Outage, Recovery};
pub use fault_activity::tolerated_overhang;
pub use interference::{Interference, InterferenceSource};
pub use locality::{HealthyNodes, Locality, Resource};
pub use median_range::MedianRange;
pub(crate) use paired::p99_ms;
pub use paired::{
    Gap, HELD_PAIRS, LastingEffect, Outlasting, PairedRatios, Reading, WindowChoice, WindowLog,
    WindowPair,
};
pub use phase::{PhaseSummary, Quantiles};
pub use ratio::{Average, Looks, Pair, Ratio};
pub use resource_loss::{LimitedResource, ResourceLoss};
pub use starvation::Starvation;
pub use tail::SteadyTail;
pub use trial_data::{TimeSlot, TrialData};
pub use turns::Turn;

pub use crate::record::{Ops, WindowSummary};
