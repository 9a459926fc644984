//! Detects other work on a cluster's machines during a trial, which slows the nodes as a fault would.

mod machine;

use std::collections::{BTreeMap, BTreeSet};

use vocab::ids::Phase;
use vocab::time::TrialTime;

use self::machine::{CounterSeries, disturbances};
use super::trial_data::{TimeSlot, TrialData};
use crate::metric::Metric;
use crate::record::Environment;
use crate::record::string_enum;

/// Interference counts if it lasted for this share of a phase. A lower share would withhold verdicts for brief background
/// jobs.
const MIN_REPORTED_SHARE: f64 = 0.1;

/// Two disturbed shares must differ by the larger one divided by this. Otherwise a machine that is always busy would
/// withhold verdicts for differences that are due to chance.
const CLEAR_DIFFERENCE_DIVISOR: f64 = 3.0;

/// The factor by which noise throughout a phase is assumed to lower throughput at most. A larger one would withhold more
/// verdicts on real harm, and a smaller one would blame more noise on the fault.
const MAX_THROUGHPUT_HARM: f64 = 10.0;

/// The factor by which noise of any length is assumed to raise a latency at most, with the same trade-off.
const MAX_LATENCY_HARM: f64 = 100.0;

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
    shares: BTreeMap<(Phase, InterferenceSource), f64>,
    /// The largest share of the baseline in which any server had used up its CPU budget, unless it is too small to
    /// report. The budget is part of the experiment, so this does not count as interference.
    pub throttled: Option<f64>,
}

impl Interference {
    /// Computes the interference from the nodes' samples. The samples of old runs lack the necessary counters.
    pub(super) fn of(trial: &TrialData, environment: &Environment) -> Interference {
        let moments = moments(trial, environment);
        let mut interference = Interference::default();
        for phase in Phase::ALL {
            let of_phase = || trial.slots.iter().filter(|slot| slot.phase == phase);
            let ends = of_phase().map(|slot| slot.start).min();
            let Some((start, end)) = ends.zip(of_phase().map(TimeSlot::end).max()) else {
                continue;
            };
            if phase == Phase::Baseline {
                interference.throttled = throttled(trial, environment, (start, end));
            }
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
    pub(super) fn share(&self, phase: Phase, by: InterferenceSource) -> Option<f64> {
        self.shares.get(&(phase, by)).copied()
    }

    /// Whether any interference was found in a phase.
    pub(crate) fn affects(&self, phase: Phase) -> bool {
        self.shares.keys().any(|(of, _)| *of == phase)
    }

    /// The share of a phase that was disturbed, by the source that lasted longest; 0 if that is too small to report.
    pub(crate) fn noise(&self, phase: Phase) -> f64 {
        let shares = InterferenceSource::ALL.map(|source| self.share(phase, source));
        shares.into_iter().flatten().fold(0.0, f64::max)
    }
}

/// How much larger one disturbed share is than another, or 0 if they are not clearly different.
pub(crate) fn heavier_by(a: f64, b: f64) -> f64 {
    let least = MIN_REPORTED_SHARE.max(a.abs().max(b.abs()) / CLEAR_DIFFERENCE_DIVISOR);
    if (a - b).abs() >= least { a - b } else { 0.0 }
}

/// Returns the largest factor by which noise during `share` of the time is assumed to worsen a metric, if the trials
/// give no estimate. A short disturbance costs little throughput, but can determine a latency by itself.
pub(crate) fn max_noise_harm(metric: &Metric, share: f64) -> f64 {
    if metric.more_is_better() {
        MAX_THROUGHPUT_HARM.powf(share)
    } else {
        MAX_LATENCY_HARM
    }
}

type TimeRange = (TrialTime, TrialTime);

fn throttled(trial: &TrialData, environment: &Environment, phase: TimeRange) -> Option<f64> {
    let servers = environment.nodes.iter();
    let servers = servers.filter(|node| node.purpose == "server");
    let shares = servers.filter_map(|node| {
        let series = CounterSeries::of(&node.node, &trial.samples);
        let periods = series.grown(phase, |sample| sample.periods)?;
        Some(series.grown(phase, |sample| sample.throttled_periods)? / periods.max(1.0))
    });
    shares
        .reduce(f64::max)
        .filter(|share| *share >= MIN_REPORTED_SHARE)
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
        let nodes = nodes.map(|node| CounterSeries::of(&node.node, &trial.samples));
        let twins = BTreeSet::from_iter(trial.twin_samples.iter().map(|sample| &sample.node));
        let twins = twins.into_iter();
        let nodes = twins
            .map(|node| CounterSeries::of(node, &trial.twin_samples))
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
