//! Notices a starved machine while the load runs. The check before a run can miss it, because little is stolen from idle CPUs.

use std::collections::{BTreeMap, BTreeSet};

use results::stats::Starvation;
use results::{Environment, NodeSample, SampleScope};
use vocab::ids::NodeName;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::Span;

/// Steal is averaged over at least this long, so that a single pause causes no warning.
const PERIOD: Span = Span::seconds(10);

/// Follows the samples of all nodes across trials.
pub(super) struct StealWatch {
    environment: Environment,
    /// The sample with which the current period of each node began.
    starts: BTreeMap<NodeName, NodeSample>,
    reported_hosts: BTreeSet<String>,
}

impl StealWatch {
    pub(super) fn new(environment: Environment) -> StealWatch {
        StealWatch {
            environment,
            starts: BTreeMap::new(),
            reported_hosts: BTreeSet::new(),
        }
    }

    /// Reports each starved machine once.
    pub(super) fn observe(&mut self, at: Monotonic, usage: &NodeSample) -> Option<Starvation> {
        if usage.scope != SampleScope::Node {
            return None;
        }
        let sample = NodeSample {
            at: TrialTime::from_nanos(at.nanos() as i64),
            ..usage.clone()
        };
        let start = self.starts.get(&sample.node);
        if start.is_some_and(|start| sample.at < start.at.plus(PERIOD)) {
            return None;
        }
        let start = self.starts.insert(sample.node.clone(), sample.clone())?;
        Starvation::between(&start, &sample, &self.environment)
            .filter(|starvation| self.reported_hosts.insert(starvation.host.clone()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn reports_lasting_steal_once_after_the_first_period() {
        let environment: Environment = from_value(json!({
            "run": "x-20261120T101502Z", "experiment": "x", "began": "2026-11-20T10:15:02.000000000Z", "seed": 1, "command": [],
            "program": {"version": "", "hash": ""}, "provider": "", "limitations": [], "versions": {},
            "machines": [{"host": "m", "kernel": "", "system": "", "processor": "", "cpus": 2, "memory_bytes": 1, "cgroups": ""}],
            "nodes": [{"node": "s1", "purpose": "server", "host": "m", "address": "", "pinned_to": [], "disk": ""}],
        }))
        .unwrap();
        let reported_at = |stolen_ms: fn(u64) -> u64| {
            let mut watch = StealWatch::new(environment.clone());
            Vec::from_iter((0..60).filter(|second| {
                let mut usage = NodeSample::new(
                    TrialTime::default(),
                    "s1".parse().unwrap(),
                    SampleScope::Node,
                );
                usage.machine_cpu_ns = Some(second * 1_000_000_000);
                usage.machine_steal_ns = Some(stolen_ms(*second) * 1_000_000);
                watch
                    .observe(Monotonic::from_nanos(second * 1_000_000_000), &usage)
                    .is_some()
            }))
        };
        assert_eq!(reported_at(|second| second * 620), [10]);
        assert!(reported_at(|second| second * 60).is_empty());
        assert!(reported_at(|second| second.min(1) * 1000).is_empty());
    }
}
