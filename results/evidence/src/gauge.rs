//! The speed of the CPUs, and how much a healthy system depends on it.
//!
//! A virtual CPU changes its speed by a third within seconds, which is most of the noise in a ratio. The agent of each node
//! therefore keeps timing a fixed piece of work.

use std::collections::BTreeSet;

use records::{EventKind, NodeSample, TrialEvent};
use vocab::time::TrialTime;

use crate::counters::{CounterSeries, TimeRange};
use crate::metric::Metric;
use crate::regression::slope_within;
use crate::timeline::TimeSlot;

/// The largest power of the speed with which a metric is assumed to change. Stores that use up their CPU budgets had up to 1.4.
const MAX_EXPONENT: f64 = 1.5;

/// The gauges of the nodes of a trial, each with its mean speed.
pub struct Gauge<'a>(Vec<(CounterSeries<'a>, f64)>);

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
        let gauges = nodes.into_iter().filter_map(|node| {
            let mut series = CounterSeries::of(node, samples);
            series.0.retain(|sample| sample.gauge_runs.is_some());
            let level = runs_per_second(&series, (series.0.first()?.at, series.0.last()?.at))?;
            Some((series, level))
        });
        Gauge(gauges.collect())
    }

    /// Returns how often the work could be done in a second of CPU time, between two moments. Each gauge is compared with its own
    /// mean, so a node whose CPUs are always slower changes the result by a constant factor.
    pub fn speed(&self, start: TrialTime, end: TrialTime) -> Option<f64> {
        let each = self.0.iter();
        let changes =
            each.filter_map(|(series, level)| Some(runs_per_second(series, (start, end))? / level));
        Some(geometric_mean(changes)? * geometric_mean(self.0.iter().map(|gauge| gauge.1))?)
    }
}

fn runs_per_second(series: &CounterSeries<'_>, time: TimeRange) -> Option<f64> {
    let runs = series.grown(time, |sample| sample.gauge_runs)?;
    Some(1e9 * runs / series.grown(time, |sample| sample.gauge_ns)?)
        .filter(|speed| speed.is_normal())
}

fn geometric_mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| {
        (sum + value.ln(), count + 1.0)
    });
    (count > 0.0).then(|| (sum / count).exp())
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
