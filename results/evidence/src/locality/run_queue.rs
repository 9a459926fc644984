//! Notices a fault whose own CPU time delays the healthy nodes in short bursts.
//!
//! The canary misses such bursts, because the scheduler prefers a thread that has slept for long. So this compares how long the
//! healthy nodes' own programs wait for a CPU. They also wait longer for each request when there are few, so a fault is blamed only
//! if it uses CPU time on their machine.

use std::collections::BTreeSet;

use records::{Environment, NodeEnvironment};
use vocab::ids::NodeName;
use vocab::time::TrialTime;

use super::{HealthyNodes, MIN_SLOWED_ONSET_SHARE, Resource, Stretch, median};
use crate::counters::{Counter, CounterSeries};
use crate::trial_data::TrialData;

/// The CPUs that the faulty nodes and the hub must use beyond their usual share.
const MIN_EXTRA_CPUS: f64 = 0.05;

/// The factor by which the wait for each second of CPU time must grow.
const MIN_SLOWDOWN: f64 = 1.3;

/// The share of the time for which the healthy nodes together must wait. Less is within the tolerance for bystanders.
const MIN_WAITING_SHARE: f64 = 0.05;

/// The milliseconds that the healthy nodes of one trial waited for each second of CPU time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct RunQueue {
    without_ms: f64,
    with_ms: f64,
    is_slowed: bool,
}

impl RunQueue {
    /// Returns `None` if no healthy node shares a machine with those that were `hit`, or if the kernel does not count waits.
    pub(super) fn of(
        trial: &TrialData,
        environment: &Environment,
        hit: &BTreeSet<&NodeName>,
        stretches: &[Stretch],
    ) -> Option<RunQueue> {
        let (faulty, others): (Vec<_>, Vec<_>) = environment
            .nodes
            .iter()
            .partition(|node| hit.contains(&node.node) || node.purpose == "hub");
        let is_beside =
            |node: &&NodeEnvironment| faulty.iter().any(|other| other.host == node.host);
        let healthy = Vec::from_iter(others.into_iter().filter(is_beside));
        let rates = |nodes: &[&NodeEnvironment], counter: Counter| {
            [false, true].map(|with_fault| {
                let spans =
                    Vec::from_iter(stretches.iter().filter(|span| span.faulty == with_fault));
                let each = nodes.iter().filter_map(|node| {
                    rate(
                        &CounterSeries::of(&node.node, &trial.samples),
                        &spans,
                        counter,
                    )
                });
                each.sum::<f64>()
            })
        };
        let used = rates(&healthy, |sample| sample.cpu_ns);
        let pressure = rates(&healthy, |sample| {
            sample.pressure_cpu_us.map(|us| us.saturating_mul(1000))
        });
        // A node that its own budget pauses counts as waiting.
        let paused = rates(&healthy, |sample| sample.throttled_ns);
        let waited = [0, 1].map(|side| (pressure[side] - paused[side]).max(0.0));
        let [without_ms, with_ms] = [0, 1].map(|side| 1e3 * waited[side] / used[side]);
        let [usual, during] = rates(&faulty, |sample| sample.cpu_ns);
        (pressure[1] > 0.0 && without_ms.is_finite() && with_ms.is_finite()).then_some(RunQueue {
            without_ms,
            with_ms,
            is_slowed: during - usual >= MIN_EXTRA_CPUS
                && with_ms >= MIN_SLOWDOWN * without_ms
                && waited[1] >= MIN_WAITING_SHARE,
        })
    }

    /// Pools trials, each of which counts as one reading and one onset.
    pub(super) fn over(trials: &[RunQueue]) -> Option<HealthyNodes> {
        let typical =
            |value: fn(&RunQueue) -> f64| median(&Vec::from_iter(trials.iter().map(value)));
        let slowed = trials.iter().filter(|trial| trial.is_slowed).count();
        Some(HealthyNodes {
            resource: Resource::RunQueue,
            without_ms: typical(|trial| trial.without_ms)?,
            with_ms: typical(|trial| trial.with_ms)?,
            readings: (trials.len(), trials.len()),
            onsets: trials.len(),
            slowed_onsets: slowed,
            slowed_by_fault: slowed as f64 >= MIN_SLOWED_ONSET_SHARE * trials.len() as f64,
        })
    }
}

/// The growth of a counter per nanosecond, in the sampled part of these stretches.
fn rate(series: &CounterSeries<'_>, stretches: &[&Stretch], counter: Counter) -> Option<f64> {
    let (first, last) = (series.0.first()?.at.nanos(), series.0.last()?.at.nanos());
    let (mut grown, mut nanos) = (0.0, 0.0);
    for stretch in stretches {
        let (start, end) = (stretch.start.max(first), stretch.end.min(last));
        if start < end {
            grown += series.grown(
                (TrialTime::from_nanos(start), TrialTime::from_nanos(end)),
                counter,
            )?;
            nanos += end as f64 - start as f64;
        }
    }
    (nanos > 0.0).then(|| grown / nanos)
}
