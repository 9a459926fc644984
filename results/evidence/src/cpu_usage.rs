use std::collections::BTreeMap;

use records::{NodeSample, SampleScope};
use vocab::ids::{NodeName, Phase};

use crate::trial_data::TrialData;

/// The CPU time per second of each node's programs in the baseline of a trial; 1 is one CPU.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct BaselineCpu {
    /// The CPU usage of the members.
    pub servers: BTreeMap<NodeName, f64>,
    /// The CPU usage of the load generators.
    pub clients: BTreeMap<NodeName, f64>,
    /// The share of the time for which the load generators waited for a CPU, where the kernel counts that.
    pub client_waits: BTreeMap<NodeName, f64>,
}

impl BaselineCpu {
    pub(crate) fn of(trial: &TrialData) -> BaselineCpu {
        BaselineCpu {
            servers: by_node(trial, SampleScope::Server, |sample| sample.cpu_ns),
            clients: by_node(trial, SampleScope::Client, |sample| sample.cpu_ns),
            client_waits: by_node(trial, SampleScope::Client, |sample| {
                sample.pressure_cpu_us.map(|us| us.saturating_mul(1000))
            }),
        }
    }
}

/// Returns how fast each node's counter of nanoseconds grew between its first and last sample in the baseline.
fn by_node(
    trial: &TrialData,
    scope: SampleScope,
    counter: fn(&NodeSample) -> Option<u64>,
) -> BTreeMap<NodeName, f64> {
    let baseline = trial
        .record
        .setup
        .phases
        .iter()
        .find(|span| span.phase == Phase::Baseline);
    let mut ends = BTreeMap::new();
    for sample in trial.samples.iter().filter(|sample| sample.scope == scope) {
        if let (Some(span), Some(used)) = (baseline, counter(sample))
            && (span.start..span.end()).contains(&sample.at)
        {
            let reading = (sample.at.nanos(), used);
            ends.entry(&sample.node).or_insert([reading; 2])[1] = reading;
        }
    }
    let grown = ends
        .into_iter()
        .filter(|(_, [first, last])| last.0 > first.0 && last.1 > first.1);
    grown
        .map(|(node, [first, last])| {
            (
                node.clone(),
                (last.1 - first.1) as f64 / (last.0 - first.0) as f64,
            )
        })
        .collect()
}
