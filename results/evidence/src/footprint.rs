//! How much of its machine a local cluster needs, and how busy that machine is.

use std::collections::BTreeMap;

use records::{NodeSample, SampleScope};

use crate::trial_data::TrialData;

/// The resources that a trial used under its load. It assumes that all nodes share one machine.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Footprint {
    /// The CPUs that were busy on the whole machine, or that its hypervisor took away.
    pub busy_cpus: f64,
    /// The sum of the members' highest memory usage, in bytes.
    pub memory: u64,
}

impl Footprint {
    /// `None` if the samples lack the counters of the machine.
    pub(crate) fn of(trial: &TrialData) -> Option<Footprint> {
        let mut series: BTreeMap<_, Vec<&NodeSample>> = BTreeMap::new();
        for sample in trial.samples.iter().filter(|sample| sample.at.nanos() >= 0) {
            series
                .entry((&sample.node, sample.scope))
                .or_default()
                .push(sample);
        }
        Some(Footprint {
            busy_cpus: series.values().find_map(|all| busy_cpus(all))?,
            memory: series
                .values()
                .filter(|all| all[0].scope == SampleScope::Server)
                .filter_map(|all| all.iter().filter_map(|sample| sample.memory_bytes).max())
                .sum(),
        })
    }
}

fn busy_cpus(samples: &[&NodeSample]) -> Option<f64> {
    let nanos =
        |sample: &NodeSample| Some(sample.machine_cpu_ns? + sample.machine_steal_ns.unwrap_or(0));
    let [first, .., last] = samples else {
        return None;
    };
    let elapsed = (last.at.nanos() - first.at.nanos()).max(1);
    Some(nanos(last)?.saturating_sub(nanos(first)?) as f64 / elapsed as f64)
}
