//! Compares a candidate with its reference. They are two cells of one run, and their trials with the same number ran
//! either side by side, or consecutively in random order.

mod sentences;

use std::time::Duration;

use evidence::{Comparison, Crashes, Metric, Ratio, Selection, TrialAnalysis};
use records::{Goal, Ops};
use vocab::ids::{CellId, Phase};
use vocab::units::Share;

use crate::bound::Bound;
use crate::cell::CellAnalysis;
use crate::judge::{Judgement, Reason};
use crate::outcome::{ComparisonOutcome, FailureComparison, all_and_each_kind};
use crate::stopping::{Blocks, are_twins, effort_to_decide, more_time, took};

/// A latency that has certainly risen by more than this factor counts for the verdict, even if it was not chosen. A lower
/// factor would let the noisy tail fail more candidates.
const MAX_UNJUDGED_RISE: f64 = 2.0;

/// The result of comparing two cells.
#[derive(Debug, Clone, PartialEq)]
pub struct CandidateComparison {
    /// The name that both cells share, without the label for the side.
    pub name: String,
    /// The cell of the reference.
    pub reference: CellId,
    /// The crashes of the reference and of the candidate.
    pub crashes: [Option<Crashes>; 2],
    /// The share by which a metric may be worse.
    pub tolerance: Share,
    /// How many pairs of trials are valid.
    pub pairs: usize,
    /// The number of valid pairs that ran side by side.
    pub twins: usize,
    /// How long all trials took.
    pub took: Duration,
    /// The judged metrics and some others, in every phase that counts.
    pub metrics: Vec<CandidateMetric>,
    /// The failed requests in every phase that counts, which are always judged.
    pub failures: Vec<FailureComparison>,
    /// An estimate of the additional measuring time that an undecided comparison needs.
    pub more_time_needed: Option<Duration>,
}

/// One metric of the candidate against that of the reference.
#[derive(Debug, Clone, PartialEq)]
pub struct CandidateMetric {
    /// The metric that is compared.
    pub metric: Metric,
    /// The phase in which the metric is measured.
    pub phase: Phase,
    /// The kinds of operation that are included.
    pub ops: Ops,
    /// Whether the verdict of the run depends on it.
    pub is_judged: bool,
    /// The geometric means of the reference and of the candidate.
    pub values: [Option<f64>; 2],
    /// The ratio of the candidate to the reference.
    pub ratio: Option<Ratio>,
    /// What a reader cannot tell from the interval.
    reason: Option<Reason>,
    /// The conclusion drawn from the ratio's interval.
    pub outcome: ComparisonOutcome,
}

impl CandidateComparison {
    /// Compares the reference and the candidate, in this order. In a mixed load, the metrics `judged_by_kind` are judged for
    /// each kind of operation by itself.
    pub fn of(
        name: String,
        cells: [&CellAnalysis; 2],
        judged: &[Metric],
        judged_by_kind: &[Metric],
        tolerance: Share,
    ) -> CandidateComparison {
        let blocks = Blocks::of(&cells);
        let valid: Vec<&[&TrialAnalysis]> = blocks.valid().collect();
        let is_planned = |phase: &Phase| cells.iter().all(|cell| cell.has_phase(*phase));
        let phases = [Phase::Baseline, Phase::Fault, Phase::Recovery].into_iter();
        let crashes = cells.map(|cell| cell.crashes());

        let (mut metrics, mut failures) = (Vec::new(), Vec::new());
        let occurs = |ops: &Ops| {
            let mut phases = cells[0].trials.iter().flat_map(|trial| &trial.phases);
            *ops == Ops::All || phases.any(|phase| phase.ops == *ops)
        };
        let kinds = Vec::from_iter(all_and_each_kind().filter(occurs));
        let parts = phases
            .filter(is_planned)
            .flat_map(|phase| kinds.iter().map(move |ops| (phase, *ops)));
        for (phase, ops) in parts {
            let [reference, candidate] = cells.map(|cell| Selection::Phase(cell, phase));
            let (comparison, tolerance) = (
                Comparison::of(candidate, reference),
                Some(tolerance.fraction()),
            );
            // The pairs without a crash are a biased sample of the fault's effect.
            if comparison.crashes() == [None, None] {
                failures.extend(FailureComparison::of(comparison, phase, ops, tolerance));
            }
            let is_total = ops == Ops::All;
            for metric in Metric::OF_PHASES {
                let is_judged = if is_total { judged } else { judged_by_kind }.contains(&metric);
                if !(is_judged || (is_total && Metric::COMPARED.contains(&metric))) {
                    continue;
                }
                let [value, reference] = comparison.values(&metric, ops);
                if value.is_some() || is_total {
                    let (outcome, Judgement { ratio, reason, .. }) =
                        ComparisonOutcome::judge(comparison, &metric, ops, tolerance);
                    metrics.push(CandidateMetric {
                        metric,
                        phase,
                        ops,
                        is_judged,
                        values: [reference, value],
                        ratio,
                        reason,
                        outcome,
                    });
                }
            }
        }
        let bounded = metrics.iter().filter(|metric| metric.is_judged);
        let bounded = bounded.map(|metric| {
            (
                Bound::no_worse(&metric.metric, Some(tolerance.fraction())),
                metric.ratio,
            )
        });
        let steps: Vec<Duration> = valid.iter().map(|block| took(block)).collect();
        let effort = effort_to_decide(&Vec::from_iter(bounded)).filter(|_| crashes == [None, None]);
        CandidateComparison {
            name,
            reference: cells[0].id.clone(),
            crashes,
            tolerance,
            pairs: valid.len(),
            twins: valid.iter().filter(|block| are_twins(block)).count(),
            took: blocks.took(),
            more_time_needed: effort.and_then(|effort| more_time(effort, &steps)),
            metrics,
            failures,
        }
    }

    /// Makes an informational latency metric count for the verdict if it has certainly more than doubled. The tail is
    /// too noisy to be shown unchanged, but such a candidate must not pass as no worse.
    pub fn judge_doubled_latencies(&mut self) {
        for metric in &mut self.metrics {
            let least = metric
                .ratio
                .and_then(|ratio| ratio.interval)
                .map_or(0.0, |(low, _)| low);
            metric.is_judged |=
                metric.outcome == ComparisonOutcome::Worse && least > MAX_UNJUDGED_RISE;
        }
    }

    /// The metrics on which the verdict depends.
    pub fn judged(&self) -> impl Iterator<Item = &CandidateMetric> {
        self.metrics.iter().filter(|metric| metric.is_judged)
    }

    /// The outcome of all judged metrics and the failed requests together.
    pub fn outcome(&self) -> ComparisonOutcome {
        let each = self.judged().map(|metric| metric.outcome);
        let of_metrics = each.max().unwrap_or(ComparisonOutcome::Undecided);
        self.doubtful_failures()
            .map(|failures| failures.result)
            .fold(of_metrics, Ord::max)
    }

    /// The failed requests that keep the candidate from passing.
    fn doubtful_failures(&self) -> impl Iterator<Item = &FailureComparison> {
        self.failures
            .iter()
            .filter(|failures| failures.result >= ComparisonOutcome::Undecided)
    }

    /// Whether the comparison has reached `goal`.
    pub fn reaches(&self, goal: Goal) -> bool {
        match goal {
            Goal::Decided | Goal::Claims => {
                self.outcome() == ComparisonOutcome::Worse
                    || (self.judged().all(CandidateMetric::is_settled)
                        && self.doubtful_failures().next().is_none())
            }
            Goal::Precision(wanted) => {
                let mut throughputs = self.metrics.iter().filter(|metric| metric.ops == Ops::All);
                throughputs.all(|metric| {
                    let precision = metric.ratio.and_then(|ratio| ratio.precision());
                    metric.metric != Metric::Throughput
                        || precision.is_some_and(|precision| precision <= wanted.fraction())
                })
            }
        }
    }
}

impl CandidateMetric {
    /// Whether the metric needs no more trials. "No worse" with an interval around 1 is only a few trials short of
    /// "within the tolerance", so measuring continues. A real gain as large as the tolerance would never get past "no
    /// worse", so it is settled.
    fn is_settled(&self) -> bool {
        let interval = self.ratio.and_then(|ratio| ratio.interval);
        match self.outcome {
            ComparisonOutcome::Undecided => false,
            ComparisonOutcome::NoWorse if self.ops == Ops::All => {
                interval.is_some_and(|(low, high)| low > 1.0 || high < 1.0)
            }
            _ => true,
        }
    }
}
