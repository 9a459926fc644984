//! The speed of the CPUs, and how much a healthy system depends on it.
//!
//! A virtual CPU changes its speed by a third within seconds, which is most of the noise in a ratio. The agent of each node
//! therefore keeps timing a fixed piece of work.

use std::collections::BTreeSet;

use records::{EventKind, NodeSample, TrialEvent};
use vocab::time::TrialTime;

use crate::counters::{Counter, CounterSeries};
use crate::metric::Metric;
use crate::regression::slope_within;
use crate::timeline::TimeSlot;

/// The largest power of the speed with which a metric is assumed to change. Stores that use up their CPU budgets had up to 1.4.
const MAX_EXPONENT: f64 = 1.5;

/// The gauges of the nodes of a trial.
pub struct Gauge<'a>(Vec<CounterSeries<'a>>);

impl<'a> Gauge<'a> {
    /// Selects the nodes that never had a fault. A fault may slow the gauge of its own node, which would excuse its harm.
    pub fn of(samples: &'a [NodeSample], events: &[TrialEvent]) -> Gauge<'a> {
        let gauged = samples.iter().filter(|sample| sample.gauge_runs.is_some());
        let mut nodes = BTreeSet::from_iter(gauged.map(|sample| &sample.node));
        for event in events {
            if let (EventKind::FaultCommanded, Some(node)) = (event.kind, &event.node) {
                nodes.remove(node);
            }
        }
        let nodes = nodes.into_iter();
        Gauge(nodes.map(|node| CounterSeries::of(node, samples)).collect())
    }

    /// Returns how often the work could be done in a second of CPU time, between two moments.
    pub fn speed(&self, start: TrialTime, end: TrialTime) -> Option<f64> {
        let total = |counter: Counter| {
            let each = self.0.iter().map(|node| node.grown((start, end), counter));
            each.flatten().sum::<f64>()
        };
        let speed = 1e9 * total(|sample| sample.gauge_runs) / total(|sample| sample.gauge_ns);
        speed.is_normal().then_some(speed)
    }
}

/// Returns the mean speed in some slots.
pub(crate) fn speed(slots: &[&TimeSlot]) -> Option<f64> {
    let speeds = Vec::from_iter(slots.iter().filter_map(|slot| slot.speed));
    Some(speeds.iter().sum::<f64>() / speeds.len() as f64).filter(|speed| speed.is_normal())
}

/// Fits the power of the speed by which a metric improves, from how both vary within stretches without a fault.
pub(crate) fn exponent<'a>(
    stretches: impl Iterator<Item = Vec<&'a TimeSlot>>,
    metric: &Metric,
) -> f64 {
    let point = |slot: &TimeSlot| Some([slot.speed?.ln(), -metric.harm(slot.value(metric)?).ln()]);
    let groups = stretches.map(|slots| slots.into_iter().filter_map(point).collect());
    slope_within(groups).clamp(0.0, MAX_EXPONENT)
}
