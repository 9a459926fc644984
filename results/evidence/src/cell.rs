//! The trials of a cell, and their values together.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use records::InvalidCause;
use records::{HistoryVerdict, Ops, Parameters, ServerCpus, TrialSetup};
use vocab::ids::{CellId, Phase};
use vocab::numbers::MedianRange;
use vocab::units::Span;

use crate::crashes::Crashes;
use crate::generator_limit::GeneratorLimit;
use crate::locality::HealthyNodes;
use crate::metric::Metric;
use crate::ratio::{Looks, typical_value};
use crate::resource_loss::ResourceLoss;
use crate::rule::Rule;
use crate::summary::{PhaseSummary, Quantiles, SteadyTail};
use crate::trial::TrialAnalysis;

/// Pauses in a larger share of a budget's periods set the pace of a server.
const MAX_PAUSED_SHARE: f64 = 0.05;

/// A baseline is no reference below this share of the usual throughput. A shared machine can halve its speed by itself.
const LOW_BASELINE: f64 = 1.0 / 3.0;

/// All trials of a cell.
#[derive(Debug, Clone, PartialEq)]
pub struct CellEvidence {
    /// Identifies the cell within its run.
    pub id: CellId,
    /// The system under test.
    pub target: String,
    /// The settings that the cell overrides.
    pub parameters: Parameters,
    /// All trials, including the invalid ones.
    pub trials: Vec<TrialAnalysis>,
    /// The valid control trials, which other cells may share.
    pub controls: Arc<[TrialAnalysis]>,
    /// The statistics over the valid trials, by phase and kind of operation. The list is empty if no trial is valid.
    pub phases: Vec<CellPhase>,
    /// The throughput below which a baseline is low.
    least_baseline: f64,
}

/// A phase of a cell over its valid trials.
#[derive(Debug, Clone, PartialEq)]
pub struct CellPhase {
    /// The phase that is summarised.
    pub phase: Phase,
    /// The kinds of operation that are included.
    pub ops: Ops,
    /// Operations that succeeded, in all trials.
    pub n: u64,
    /// Operations that failed, in all trials. This and the optional fields below are `None` if the load program does
    /// not report them.
    pub errors: Option<u64>,
    /// Open loop: operations never sent, in all trials.
    pub dropped: Option<u64>,
    /// Successful operations per second.
    pub rps: MedianRange,
    /// The latencies of successful operations. It is also `None` if none succeeded.
    pub latency: Option<Quantiles<MedianRange>>,
    /// The latencies of all requests. A quantile is infinite if it falls on a request that was not served.
    pub of_all: Option<Quantiles<MedianRange>>,
    /// The mean latency of successful operations, which is the only latency that some load programs report.
    pub mean: Option<MedianRange>,
    /// The tail latencies that weight each second equally.
    pub tail: Option<SteadyTail<MedianRange>>,
}

impl CellEvidence {
    /// Combines the trials of the cell that `setup` names.
    pub fn new(setup: &TrialSetup, trials: Vec<TrialAnalysis>) -> CellEvidence {
        CellEvidence {
            id: setup.id.cell.clone(),
            target: setup.target.clone(),
            parameters: setup.parameters.clone(),
            phases: over_trials(&trials),
            least_baseline: least_baseline(&trials),
            trials,
            controls: Arc::default(),
        }
    }

    /// The trials whose numbers count.
    pub fn valid_trials(&self) -> impl Iterator<Item = &TrialAnalysis> + Clone {
        counted(&self.trials)
    }

    /// Whether a trial's baseline served so much less than those of the cell's other trials that it is no reference.
    pub(crate) fn has_low_baseline(&self, trial: &TrialAnalysis) -> bool {
        baseline_rps(trial).is_some_and(|rps| rps < self.least_baseline)
            && Rule::LowBaseline.applies()
    }

    /// Counts the trials that must be repeated, because a fault is compared with their low baselines.
    pub fn low_baselines(&self) -> u32 {
        let trials = self.valid_trials().filter(|_| self.has_phase(Phase::Fault));
        trials.filter(|trial| self.has_low_baseline(trial)).count() as u32
    }

    /// The length of the shortest fault that counts.
    pub(crate) fn shortest_fault(&self) -> Option<Span> {
        let trials = self.valid_trials();
        trials.filter_map(TrialAnalysis::planned_fault_length).min()
    }

    /// Returns the cell's crashes, or `None` if no trial crashed.
    pub fn crashes(&self) -> Option<Crashes> {
        let all = || {
            self.trials
                .iter()
                .filter_map(|trial| trial.record.crash.as_ref())
        };
        Some(Crashes {
            last_words: all().next()?.last_words.clone(),
            count: all().count(),
            of: all().count() + self.valid_trials().count(),
        })
    }

    /// Returns the performance of the healthy nodes' disks and CPUs with and without the faults, over the valid trials.
    pub fn healthy_nodes(&self) -> Vec<HealthyNodes> {
        HealthyNodes::over(self.valid_trials().map(|trial| &trial.locality))
    }

    /// Returns a message for each resource that the faults slowed on nodes that were meant to be healthy.
    pub fn not_local(&self) -> Vec<String> {
        let all = self.healthy_nodes();
        let slowed = all.iter().filter(|nodes| nodes.slowed_by_fault);
        let shared = self.valid_trials().any(|trial| trial.locality.shares_memory).then(|| {
            "Memory contention cannot be kept on one node of a machine, because all nodes share its memory and caches. The \
             system may therefore look less tolerant than it is. Give each server a machine of its own."
                .to_owned()
        });
        slowed.map(HealthyNodes::sentence).chain(shared).collect()
    }

    /// Returns the losses of the valid trials for each fault that limits a resource, the mildest first.
    pub fn losses(&self) -> Vec<Vec<&ResourceLoss>> {
        ResourceLoss::by_fault(self.valid_trials().map(|trial| &trial.losses[..]))
    }

    /// Returns the typical loss to a fault that took almost nothing in at least half of the trials, if there is such a fault.
    pub fn negligible_loss(&self) -> Option<&ResourceLoss> {
        let mut typical = self
            .losses()
            .into_iter()
            .map(|all| all[(all.len() - 1) / 2]);
        typical.find(|loss| loss.is_negligible())
    }

    /// Returns the limit of the load generator, if it was reached in at least half of the valid trials.
    pub fn generator_at_limit(&self) -> Option<&GeneratorLimit> {
        let mut found = self
            .valid_trials()
            .filter_map(|trial| trial.generator_limit.as_ref());
        let is_usual = 2 * found.clone().count() >= self.valid_trials().count();
        found.next().filter(|_| is_usual)
    }

    /// Returns the share of the periods in which a budget paused a healthy server, if that set the pace of either phase. A budget
    /// of a whole core does not count, because the server would be no faster on a core of its own.
    pub fn pace_setting_pauses(&self) -> Option<f64> {
        let trials = self.valid_trials().filter(|trial| {
            !matches!(trial.record.server_cpus, Some(ServerCpus::Each(least, _)) if least >= 1.0)
        });
        let count = trials.clone().count().max(1) as f64;
        let [without, with] = [0, 1].map(|phase| {
            trials
                .clone()
                .map(|trial| trial.healthy.paused[phase])
                .sum::<f64>()
                / count
        });
        Some(without.max(with)).filter(|share| *share > MAX_PAUSED_SHARE)
    }

    /// Returns the median [`crate::HealthyLoad::cpu_ms`] of the valid trials.
    pub fn healthy_cpu_ms(&self) -> Option<[f64; 2]> {
        let [without, with] = [0, 1].map(|phase| {
            let all = self
                .valid_trials()
                .filter_map(|trial| Some(trial.healthy.cpu_ms?[phase]));
            MedianRange::of(all).map(|all| all.median)
        });
        Some([without?, with?])
    }

    /// The valid trials, unless others crashed: the survivors alone would flatter the system.
    pub fn representative_trials(&self) -> impl Iterator<Item = &TrialAnalysis> {
        let has_crashed = self.crashes().is_some();
        self.valid_trials().filter(move |_| !has_crashed)
    }

    /// Whether the trials were planned with this phase.
    pub fn has_phase(&self, phase: Phase) -> bool {
        let mut planned = self
            .trials
            .iter()
            .flat_map(|trial| &trial.record.setup.phases);
        planned.any(|span| span.phase == phase)
    }

    /// Returns the value of any metric on one side of [`CellEvidence::comparison`].
    pub fn compared_value(&self, metric: &Metric, ops: Ops, phase: Phase) -> Option<f64> {
        if metric.is_always_absolute() {
            return Some(
                self.comparison(phase)
                    .absolute()
                    .ratio(metric, ops)?
                    .estimate,
            );
        }
        let (later, side) = match phase {
            Phase::Baseline => (Phase::Fault, 1),
            later => (later, 0),
        };
        let trials = self.valid_trials();
        let own = trials.filter_map(|trial| trial.compared(phase, ops)?.value(metric));
        self.comparison(later).values(metric, ops)[side].or_else(|| typical_value(metric, own))
    }

    /// Returns the value of a metric for a table of phases, in which even a phase that cannot be compared shows what was measured.
    pub fn shown_value(&self, metric: &Metric, phase: Phase) -> Option<f64> {
        let own = self
            .valid_trials()
            .filter_map(|trial| trial.phase(phase, Ops::All)?.value(metric));
        self.compared_value(metric, Ops::All, phase)
            .or_else(|| typical_value(metric, own))
    }

    /// Whether the cell was not measured, because the cluster lacks its program or cannot inject its fault.
    pub fn is_skipped(&self) -> bool {
        self.trials
            .iter()
            .all(|trial| trial.record.invalid_cause() == Some(InvalidCause::Impossible))
    }

    /// A whole phase over all valid trials, all operations together.
    pub fn phase(&self, phase: Phase) -> Option<&CellPhase> {
        let mut all = self.phases.iter().filter(|summary| summary.ops == Ops::All);
        all.find(|summary| summary.phase == phase)
    }

    /// Returns the number and verdict of each trial whose history is not linearizable or is undecided.
    pub fn doubtful_histories(&self) -> impl Iterator<Item = (u32, &HistoryVerdict)> {
        self.trials.iter().filter_map(|trial| {
            let verdict = trial.record.history.as_ref()?;
            let fine = matches!(verdict, HistoryVerdict::Linearizable { .. });
            (!fine).then_some((trial.record.setup.id.number, verdict))
        })
    }

    /// Groups the invalid trials by reason, in pairs such as `("trials 1, 3", "an agent was lost")`.
    pub fn invalid_by_reason(&self) -> Vec<(String, String)> {
        let mut groups: Vec<(Vec<String>, String)> = Vec::new();
        for (number, reason) in self.invalid() {
            match groups.iter_mut().find(|(_, same)| *same == reason) {
                Some((numbers, _)) => numbers.push(number.to_string()),
                None => groups.push((vec![number.to_string()], reason)),
            }
        }
        Vec::from_iter(groups.into_iter().map(|(numbers, reason)| {
            let noun = if numbers.len() == 1 {
                "trial"
            } else {
                "trials"
            };
            (format!("{noun} {}", numbers.join(", ")), reason)
        }))
    }

    /// Returns the number and reason of each invalid trial, except those that [crashed](CellEvidence::crashes).
    pub fn invalid(&self) -> Vec<(u32, String)> {
        self.trials
            .iter()
            .filter(|trial| trial.record.crash.is_none())
            .filter_map(|trial| {
                let validity = trial.record.validity();
                Some((trial.record.setup.id.number, validity.reason()?.to_owned()))
            })
            .collect()
    }
}

/// The valid trials. Longer faults replace shorter ones as soon as they have an interval, which takes two trials. Until then, a
/// trial with a longer fault counts like the others.
fn counted(trials: &[TrialAnalysis]) -> impl Iterator<Item = &TrialAnalysis> + Clone {
    let valid = || trials.iter().filter(|trial| trial.is_valid());
    let mut counts = BTreeMap::<_, usize>::new();
    for trial in valid() {
        *counts.entry(trial.planned_fault_length()).or_default() += 1;
    }
    let with_interval = counts.iter().rfind(|(_, count)| **count > 1);
    let chosen = with_interval.or(counts.first_key_value());
    let least = chosen.and_then(|(length, _)| *length);
    valid().filter(move |trial| trial.planned_fault_length() >= least)
}

fn baseline_rps(trial: &TrialAnalysis) -> Option<f64> {
    Some(trial.comparable(Phase::Baseline, Ops::All)?.rps)
}

/// The lowest baseline is left out of the median, because with two trials it would make up half of it.
fn least_baseline(trials: &[TrialAnalysis]) -> f64 {
    let mut all = Vec::from_iter(counted(trials).filter_map(baseline_rps));
    all.sort_by(f64::total_cmp);
    MedianRange::of(all.into_iter().skip(1)).map_or(0.0, |others| LOW_BASELINE * others.median)
}

/// Returns the schedule on which these trials are judged.
pub(crate) fn looks<'a>(trials: impl IntoIterator<Item = &'a TrialAnalysis>) -> Looks {
    let mut setups = trials.into_iter().map(|trial| &trial.record.setup);
    Looks::of(setups.any(|setup| setup.stopping.is_some()))
}

fn over_trials(trials: &[TrialAnalysis]) -> Vec<CellPhase> {
    let valid = || counted(trials);
    let keys: BTreeSet<(Phase, Ops)> = valid()
        .flat_map(|trial| {
            trial
                .phases
                .iter()
                .map(|summary| (summary.phase, summary.ops))
        })
        .collect();
    keys.into_iter()
        .filter_map(|(phase, ops)| {
            let these: Vec<&PhaseSummary> = valid()
                .filter_map(|trial| trial.phase(phase, ops))
                .collect();
            Some(CellPhase {
                phase,
                ops,
                n: these.iter().map(|summary| summary.n).sum(),
                errors: these.iter().map(|summary| summary.errors).sum(),
                dropped: these.iter().map(|summary| summary.dropped).sum(),
                rps: MedianRange::of(these.iter().map(|summary| summary.rps))?,
                latency: Quantiles::over(these.iter().filter_map(|summary| summary.latency)),
                of_all: Quantiles::over(these.iter().filter_map(|summary| summary.of_all)),
                mean: MedianRange::of(these.iter().filter_map(|summary| summary.mean)),
                tail: SteadyTail::over(
                    &these
                        .iter()
                        .filter_map(|summary| summary.tail)
                        .collect::<Vec<_>>(),
                ),
            })
        })
        .collect()
}
