use std::collections::BTreeSet;

use vocab::ids::{CellId, Phase};

use super::operation::judged_operations;
use super::paired::PairedRatios;
use super::phase::{PhaseSummary, Quantiles};
use super::ratio::{Looks, Ratio, TrialPair};
use super::tail::SteadyTail;
use super::trial::TrialAnalysis;
use crate::expect::{AbsenceResult, ExpectationResult};
use crate::metric::Metric;
use crate::record::{HistoryVerdict, Ops, Parameters, TrialSetup};
use vocab::numbers::MedianRange;

/// All trials of a cell.
#[derive(Debug, Clone, PartialEq)]
pub struct CellAnalysis {
    /// Identifies the cell within its run.
    pub id: CellId,
    /// The system under test.
    pub target: String,
    /// The settings that the cell overrides.
    pub parameters: Parameters,
    /// All trials, including the invalid ones.
    pub trials: Vec<TrialAnalysis>,
    /// The statistics over the valid trials, by phase and kind of operation. The list is empty if no trial is valid.
    pub phases: Vec<CellPhase>,
    /// The pairs of windows of the valid trials together, if the fault phase is paired.
    pub tolerance: Option<PairedRatios>,
    /// The results of the expectations on ratios.
    pub expectations: Vec<ExpectationResult>,
    /// The results of the `never` expectations.
    pub absences: Vec<AbsenceResult>,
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
    /// Throughput against the baseline; `None` for the warm-up and the baseline itself.
    pub rps_ratio: Option<Ratio>,
    /// Mean latency against the baseline.
    pub mean_ratio: Option<Ratio>,
    /// Median latency of all requests against the baseline.
    pub p50_ratio: Option<Ratio>,
    /// 99th percentile of all requests against the baseline.
    pub p99_ratio: Option<Ratio>,
    /// The share of the requests that failed or were never sent.
    pub failed_share: Option<Ratio>,
    /// The tail latencies that weight each second equally.
    pub tail: Option<SteadyTail<MedianRange>>,
    /// The ratios of the tail latencies to those of the baseline.
    pub tail_ratio: SteadyTail<Option<Ratio>>,
}

impl CellAnalysis {
    /// Combines the trials of the cell that `setup` names.
    pub fn new(setup: &TrialSetup, trials: Vec<TrialAnalysis>) -> CellAnalysis {
        CellAnalysis {
            id: setup.id.cell.clone(),
            target: setup.target.clone(),
            parameters: setup.parameters.clone(),
            phases: over_trials(&trials),
            tolerance: PairedRatios::of(counted(&trials)),
            trials,
            expectations: Vec::new(),
            absences: Vec::new(),
        }
    }

    /// Returns the verdicts of all expectations of the cell.
    pub(crate) fn verdicts(&self) -> Vec<super::BoundVerdict> {
        let absences = self.absences.iter().map(|result| result.verdict);
        self.expectations
            .iter()
            .map(|result| result.verdict)
            .chain(absences)
            .collect()
    }

    /// The trials whose numbers count.
    pub fn valid_trials(&self) -> impl Iterator<Item = &TrialAnalysis> {
        counted(&self.trials)
    }

    /// Returns sentences with caveats about the cell's windows.
    pub fn window_notes(&self) -> Vec<String> {
        if let Some(windows) = &self.tolerance {
            return windows.notes();
        }
        let replaced = self
            .trials
            .iter()
            .filter(|trial| trial.is_valid())
            .flat_map(|trial| &trial.readings);
        let why = replaced
            .filter_map(|reading| reading.choice.outlasted)
            .find(|why| why.needs_trials());
        Vec::from_iter(why.map(|why| {
            format!("The measurement moved from windows to whole trials, because {why}.")
        }))
    }

    /// A phase over all valid trials, all operations together.
    pub fn phase(&self, phase: Phase) -> Option<&CellPhase> {
        let mut all = self.phases.iter().filter(|summary| summary.ops == Ops::All);
        all.find(|summary| summary.phase == phase)
    }

    /// Returns the ratio of a metric in `phase` to the baseline. In a paired fault phase, it is the ratio of the
    /// windows with the faults to those without.
    pub fn ratio(&self, metric: &Metric, phase: Phase) -> Option<Ratio> {
        self.ratio_of(metric, phase, Ops::All)
    }

    /// All operations together, and then each kind of a mix that is frequent enough to be judged by itself.
    pub(crate) fn judged_ops(&self, phase: Phase) -> Vec<Ops> {
        if let Some(windows) = self.windows_in(phase) {
            return Vec::from_iter(
                windows
                    .readings(&Metric::Throughput)
                    .map(|reading| reading.ops),
            );
        }
        let trials = self.valid_trials().count().max(1) as u64;
        let baseline = self
            .phases
            .iter()
            .filter(|summary| summary.phase == Phase::Baseline);
        judged_operations(baseline.map(|summary| (summary.ops, summary.n / trials)))
    }

    /// Returns the paired windows if `phase` is judged by them.
    pub(crate) fn windows_in(&self, phase: Phase) -> Option<&PairedRatios> {
        self.tolerance.as_ref().filter(|_| phase == Phase::Fault)
    }

    /// [`CellAnalysis::ratio`] for some of the operations. For [`Metric::Errors`], it is the share of failed requests.
    pub fn ratio_of(&self, metric: &Metric, phase: Phase, ops: Ops) -> Option<Ratio> {
        if let Some(windows) = self.windows_in(phase) {
            return windows.reading(metric, ops)?.ratio;
        }
        let phase = self
            .phases
            .iter()
            .find(|summary| (summary.phase, summary.ops) == (phase, ops))?;
        match metric {
            Metric::Throughput => phase.rps_ratio,
            Metric::Mean => phase.mean_ratio,
            Metric::P50 => phase.p50_ratio,
            Metric::P99 => phase.p99_ratio,
            Metric::P99Median => phase.tail_ratio.median,
            Metric::P99P95 => phase.tail_ratio.p95,
            Metric::P99TimeWeighted => phase.tail_ratio.time_weighted,
            Metric::Errors => phase.failed_share,
            Metric::Trace(_) => None,
        }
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

    /// Returns the number and reason of each invalid trial, except those that [crashed](CellAnalysis::crashes).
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

/// The valid trials. Whole trials replace those with windows as soon as they have an interval, which takes two.
fn counted(trials: &[TrialAnalysis]) -> impl Iterator<Item = &TrialAnalysis> {
    let valid = || trials.iter().filter(|trial| trial.is_valid());
    let by_windows = valid()
        .filter(|trial| trial.windows.is_none())
        .nth(1)
        .is_none()
        && valid().any(|trial| trial.windows.is_some());
    valid().filter(move |trial| trial.windows.is_some() == by_windows)
}

/// Returns the schedule on which these trials are judged.
pub(crate) fn looks<'a>(trials: impl IntoIterator<Item = &'a TrialAnalysis>) -> Looks {
    let mut setups = trials.into_iter().map(|trial| &trial.record.setup);
    Looks::of_trials(setups.any(|setup| setup.stopping.is_some()))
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
            let served = these.iter().map(|summary| summary.n).sum();
            let baselines = valid().filter_map(|trial| trial.phase(Phase::Baseline, ops));
            let requests = [served, baselines.map(|summary| summary.n).sum()];
            let ratio = |metric: Metric| {
                let pairs = valid().map(|trial| {
                    let compared = trial.phase(phase, ops).filter(|summary| summary.comparable);
                    let baseline = trial.phase(Phase::Baseline, ops)?;
                    Some(TrialPair {
                        values: [metric.of(compared?)?, metric.of(baseline)?],
                        noise: [phase, Phase::Baseline]
                            .map(|phase| trial.interference.noise(phase)),
                    })
                });
                // A mean over windows with and without the faults would describe neither state.
                let mixed = phase == Phase::Fault && valid().any(|trial| !trial.pairs.is_empty());
                Ratio::of_trials(pairs, &metric, looks(trials))
                    .filter(|_| phase > Phase::Baseline && !mixed)
                    .map(|ratio| ratio.based_on(requests, &metric))
            };
            let failures = these.iter().map(|summary| {
                (summary.comparable && summary.errors.is_some())
                    .then_some((summary.not_served, summary.n))
            });
            let failures: Option<Vec<_>> = failures.collect();
            Some(CellPhase {
                failed_share: failures
                    .and_then(|counts| Ratio::of_failures(&counts, looks(trials))),
                phase,
                ops,
                n: served,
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
                tail_ratio: SteadyTail {
                    median: ratio(Metric::P99Median),
                    p95: ratio(Metric::P99P95),
                    time_weighted: ratio(Metric::P99TimeWeighted),
                },
                rps_ratio: ratio(Metric::Throughput),
                mean_ratio: ratio(Metric::Mean),
                p50_ratio: ratio(Metric::P50),
                p99_ratio: ratio(Metric::P99),
            })
        })
        .collect()
}
