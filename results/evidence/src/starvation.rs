//! Machines that their hypervisor deprives of so much CPU time that a fault has another effect on them.
//!
//! Noise that hits both sides of a ratio alike usually cancels. Stolen CPU time need not, because it pauses single members. A
//! quorum hides the pause of one follower only while the others are healthy, so the same pauses cost more during a fault. Neither
//! a random order nor further measurements remove that bias.

use std::fmt;

use records::{Environment, NodeSample, SampleScope};
use vocab::ids::Phase;

use crate::node_cpus::NodeCpus;
use crate::trial_data::TrialData;

/// A machine is starved if a node's CPUs lose this share of their time, which is as much as typical bounds allow a fault to cost.
const MIN_STOLEN_SHARE: f64 = 0.1;

/// The CPU time that a starved machine lost.
#[derive(Debug, Clone, PartialEq)]
pub struct Starvation {
    /// The host name of the machine.
    pub host: String,
    /// The share of its CPU time that the hypervisor gave to other machines.
    pub stolen: f64,
}

impl Starvation {
    /// Compares two samples of one node, and returns `None` unless its machine was starved between them.
    pub fn between(
        first: &NodeSample,
        last: &NodeSample,
        environment: &Environment,
    ) -> Option<Starvation> {
        let mut nodes = environment.nodes.iter();
        let node = nodes.find(|node| node.node == first.node)?;
        let stolen = NodeCpus::of(node, environment)?
            .load(first, last)?
            .stolen_share;
        (stolen >= MIN_STOLEN_SHARE).then(|| Starvation {
            host: node.host.clone(),
            stolen,
        })
    }

    /// Finds the machine that lost most during the load of a trial, not counting the warm-up.
    pub(crate) fn of(trial: &TrialData, environment: &Environment) -> Option<Starvation> {
        let start = trial
            .slots()
            .iter()
            .find(|slot| slot.phase != Phase::Warmup)?
            .start;
        let end = trial.slots().last()?.end();
        let starved = environment.nodes.iter().filter_map(|node| {
            let samples = trial.samples.iter().filter(|sample| {
                sample.node == node.node
                    && sample.scope == SampleScope::Node
                    && (start..=end).contains(&sample.at)
            });
            let first = samples.clone().min_by_key(|sample| sample.at)?;
            Starvation::between(first, samples.max_by_key(|sample| sample.at)?, environment)
        });
        starved.max_by(|a, b| a.stolen.total_cmp(&b.stolen))
    }

    /// Says in a sentence how many trials of a run were starved, if any were.
    pub fn summary<'a>(
        trials: impl Iterator<Item = Option<&'a Starvation>> + Clone,
    ) -> Option<String> {
        let starved = trials.clone().flatten();
        let worst = starved
            .clone()
            .max_by(|a, b| a.stolen.total_cmp(&b.stolen))?;
        Some(match trials.count() {
            1 => format!("A machine was starved: {worst}."),
            all => format!(
                "A machine was starved in {} of {all} trials: at worst, {worst}.",
                starved.count()
            ),
        })
    }
}

impl fmt::Display for Starvation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the hypervisor took {:.0} % of the CPU time of {}",
            self.stolen * 100.0,
            self.host
        )
    }
}
