//! What the records of a run show, and how certain that is. Every ratio comes from a [`Comparison`].
//!
//! The statistics use these definitions:
//!
//! - **Counted intervals** of a phase are those in which its faults were active or, if it has no faults, those in which
//!   none was active.
//! - **Throughput** (rps) is the number of successful operations in the counted intervals, divided by the time that they cover.
//! - **p50 … p99.9 and max** come from the merged histograms of those operations, and never from an average of
//!   percentiles. Latencies have three significant digits.
//! - **Latencies of all requests** also include the requests that were not served, as slower than any other. All
//!   latency ratios use these.
//! - **The value of a cell** is the geometric mean of one value for each trial.
//! - **The ratio to the baseline** is the quotient of two such means over the *same* trials, so that differences between trials
//!   cancel. It has a 95 % interval if there are at least two trials ([`Ratio`]).
//! - **Degradation** is one minus the throughput ratio of the fault phase.
//! - **Normal**, **outage** and **recovered** are defined by the [`Timeline`].
//! - **Time to leader change** runs from when the first fault took effect to the next change of leader.
//!
//! A trial is invalid if its baseline had a long outage. Invalid and incomplete trials are
//! listed with their reason, and are excluded from all statistics over trials. A trial in which a member crashed after
//! a fault was injected is excluded too, but the crash is a result of its cell ([`Crashes`]).
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod bystander;
mod cell;
mod client_shortage;
mod comparison;
mod counters;
mod cpu_usage;
mod crashes;
mod diagnosis;
mod effects;
mod estimate;
mod failures;
mod fault_activity;
mod footprint;
mod generator_limit;
mod healthy_load;
mod interference;
mod locality;
mod lost_time;
mod metric;
mod node_cpus;
mod phase;
mod ratio;
mod resource_loss;
mod rule;
mod scale;
mod starvation;
mod stored;
mod storing;
mod summary;
mod timeline;
mod trial;
mod trial_data;
mod warmup;

// The tests of the intervals count wrong verdicts, so they borrow the bounds from the layer above.
#[cfg(test)]
extern crate self as evidence;
#[cfg(test)]
#[expect(
    dead_code,
    unreachable_pub,
    reason = "the tests need only a part of it"
)]
#[path = "../../verdict/src/bound.rs"]
mod bound;
#[cfg(test)]
#[expect(unreachable_pub, reason = "it is public in its own crate")]
#[path = "../../verdict/src/check.rs"]
mod check;

pub use bystander::{BystanderPairs, BystanderWindow};
pub use cell::{CellEvidence, CellPhase};
pub use client_shortage::ClientShortage;
pub use comparison::{Comparison, Selection};
pub use cpu_usage::BaselineCpu;
pub use crashes::Crashes;
pub use diagnosis::{Cause, DeadComparison, Diagnosis, LateService, MemoryGain, Sighting, Symptom};
pub use effects::Effects;
pub use estimate::Estimate;
pub use failures::{FailureCount, Failures};
pub use footprint::Footprint;
pub use generator_limit::GeneratorLimit;
pub use healthy_load::HealthyLoad;
pub use interference::{Interference, InterferenceSource};
pub use locality::{HealthyNodes, Locality, Resource};
pub use metric::Metric;
pub use ratio::{Doubts, Looks, Ratio, student, typical_value};
pub use resource_loss::{LimitedResource, ResourceLoss};
pub use rule::Rule;
pub use scale::{MIN_DUE_REQUESTS, NOTICEABLE_SPEED, SEVERE_THROUGHPUT};
pub use starvation::Starvation;
pub use stored::{CellMetrics, FailureSamples, MetricSamples, qualified_name, tolerated_harm};
pub use summary::{PhaseSummary, Quantiles, SteadyTail};
pub use timeline::{Outage, Recovery, Series, TimeSlot, Timeline};
pub use trial::TrialAnalysis;
pub use trial_data::{TrialData, Turn};
