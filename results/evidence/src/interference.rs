//! Detects other work on a cluster's machines during a trial, which slows the nodes as a fault would.

mod machine;

use std::collections::{BTreeMap, BTreeSet};

use records::{Environment, string_enum};
use vocab::ids::{NodeName, Phase};
use vocab::time::TrialTime;

use self::machine::disturbances;
use crate::counters::{CounterSeries, TimeRange};
use crate::ratio::MIN_REPORTED_SHARE;
use crate::trial_data::TrialData;

string_enum! {
    /// Where the interference is, and what it was. None of it is caused by the cluster itself.
    pub enum InterferenceSource {
        /// Others read and wrote while nodes waited for the disk.
        Disk = "the disk was busy with something else",
        /// Others computed while the machine had no CPU time left.
        Cpu = "other programs took CPU time that the experiment needed",
        /// The hypervisor ran other machines instead.
        Hypervisor = "the hypervisor gave CPU time that the experiment needed to other machines",
    }
}

/// The share of each phase in which other work disturbed the nodes of a trial.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Interference {
    /// The shares that are large enough to report.
    pub shares: BTreeMap<(Phase, InterferenceSource), f64>,
    /// The times that any source disturbed.
    pub(crate) moments: Vec<TimeRange>,
}

impl Interference {
    /// Computes the interference from the nodes' samples. The samples of old runs lack the necessary counters.
    pub(crate) fn of(trial: &TrialData, environment: &Environment) -> Interference {
        let moments = moments(trial, environment);
        let mut interference = Interference {
            moments: moments.values().flatten().copied().collect(),
            ..Interference::default()
        };
        for phase in Phase::ALL {
            let Some((start, end)) = trial.span_of(phase) else {
                continue;
            };
            for (source, moments) in &moments {
                let share = share(moments, start, end);
                if share >= MIN_REPORTED_SHARE {
                    interference.shares.insert((phase, *source), share);
                }
            }
        }
        interference
    }

    /// Returns the share of a phase that the source `by` disturbed, unless it is too small to report.
    pub fn share(&self, phase: Phase, by: InterferenceSource) -> Option<f64> {
        self.shares.get(&(phase, by)).copied()
    }

    /// Whether any interference was found in a phase.
    pub fn affects(&self, phase: Phase) -> bool {
        self.shares.keys().any(|(of, _)| *of == phase)
    }

    /// The share of a phase that was disturbed, by the source that lasted longest; 0 if that is too small to report.
    pub(crate) fn noise(&self, phase: Phase) -> f64 {
        let shares = InterferenceSource::ALL.map(|source| self.share(phase, source));
        shares.into_iter().flatten().fold(0.0, f64::max)
    }
}

/// Returns the times at which the nodes were disturbed, in order. Simultaneous disturbances on several machines count once.
fn moments(
    trial: &TrialData,
    environment: &Environment,
) -> BTreeMap<InterferenceSource, Vec<TimeRange>> {
    let mut found: BTreeMap<InterferenceSource, Vec<TimeRange>> = BTreeMap::new();
    for machine in &environment.machines {
        let nodes = environment.nodes.iter();
        let nodes = nodes.filter(|node| node.host == machine.host);
        let pinned = |name: &NodeName| {
            let node = environment.nodes.iter().find(|node| node.node == *name);
            node.map_or(&[][..], |node| &node.pinned_to)
        };
        let series = |name, samples| (pinned(name), CounterSeries::of(name, samples));
        let nodes = nodes.map(|node| series(&node.node, &trial.samples));
        // A twin's node is pinned like the node of the same name.
        let twins = BTreeSet::from_iter(trial.twin_samples.iter().map(|sample| &sample.node));
        let twins = twins.into_iter();
        let nodes = twins
            .map(|node| series(node, &trial.twin_samples))
            .chain(nodes);
        let cpus = f64::from(machine.cpus);
        for (source, moment) in disturbances(&nodes.collect::<Vec<_>>(), cpus) {
            found.entry(source).or_default().push(moment);
        }
    }
    for moments in found.values_mut() {
        moments.sort();
        moments.dedup_by(|next, kept| {
            let overlaps = next.0 <= kept.1;
            if overlaps {
                kept.1 = kept.1.max(next.1);
            }
            overlaps
        });
    }
    found
}

fn share(moments: &[TimeRange], start: TrialTime, end: TrialTime) -> f64 {
    let nanos = moments.iter().map(|(from, until)| {
        let within = (*until).min(end).nanos() - (*from).max(start).nanos();
        within.max(0) as f64
    });
    nanos.sum::<f64>() / ((end.nanos() - start.nanos()) as f64).max(1.0)
}
