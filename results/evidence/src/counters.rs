//! The cumulative counters of a node, between its samples.

use records::{NodeSample, SampleScope};
use vocab::ids::NodeName;
use vocab::time::TrialTime;

pub(crate) type TimeRange = (TrialTime, TrialTime);

/// The samples of a node, or of one kind of process on it.
pub(crate) struct CounterSeries<'a>(pub(crate) Vec<&'a NodeSample>);

pub(crate) type Counter = fn(&NodeSample) -> Option<u64>;

impl<'a> CounterSeries<'a> {
    pub(crate) fn of(node: &NodeName, samples: &'a [NodeSample]) -> CounterSeries<'a> {
        CounterSeries::of_scope(node, SampleScope::Node, samples)
    }

    pub(crate) fn of_scope(
        node: &NodeName,
        scope: SampleScope,
        samples: &'a [NodeSample],
    ) -> CounterSeries<'a> {
        let of_node = |sample: &&NodeSample| sample.node == *node && sample.scope == scope;
        let mut samples: Vec<&NodeSample> = samples.iter().filter(of_node).collect();
        samples.sort_by_key(|sample| sample.at);
        CounterSeries(samples)
    }

    /// Returns the value of a counter at a time, interpolated linearly between samples.
    fn at(&self, at: TrialTime, counter: Counter) -> Option<f64> {
        let next = self.0.partition_point(|sample| sample.at < at);
        let after = self.0.get(next).or(self.0.last())?;
        let before = self.0.get(next.checked_sub(1).unwrap_or(next))?;
        let (from, to) = (counter(before)? as f64, counter(after)? as f64);
        let length = (after.at.nanos() - before.at.nanos()) as f64;
        let share = (at.nanos() - before.at.nanos()) as f64 / length.max(1.0);
        Some(from + (to - from) * share.clamp(0.0, 1.0))
    }

    pub(crate) fn grown(&self, (start, end): TimeRange, counter: Counter) -> Option<f64> {
        Some((self.at(end, counter)? - self.at(start, counter)?).max(0.0))
    }
}
