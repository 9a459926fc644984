use results::Limit;
use results::stats::{BoundVerdict, CellAnalysis, CellDiagnosis, Crashes, TrialAnalysis};
use results::{
    AbsenceResult, Analysis, Assertion, CandidateComparison, ComparisonOutcome, Expectation,
    HistoryVerdict, Metric, ResultsError, RunDir,
};
use serde::Serialize;
use vocab::ids::{CellId, Phase, TrialId};

use super::report::RunReport;

/// The verdict of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunVerdict {
    /// Every trial is valid, all recorded histories are linearizable, and all expectations hold.
    Pass,
    /// A recorded history is not linearizable, a member crashed under a fault, or an expectation does not hold.
    Fail,
    /// Some trials are invalid or missing, or a history or expectation could not be decided.
    #[serde(rename = "inconclusive")]
    Undecided,
}

/// The content of `verdict.json`: the verdict and its reasons.
#[derive(Debug, Serialize)]
struct VerdictFile<'a> {
    verdict: RunVerdict,
    planned: usize,
    valid: usize,
    invalid: Vec<InvalidTrial<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    crashed: Vec<OfCell<'a, Crashes>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    repeated: Vec<RepeatedTrial<'a>>,
    /// Histories that are not linearizable, or not decided.
    histories: Vec<HistoryProblem<'a>>,
    expectations: Vec<CellExpectation<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    comparisons: Vec<ComparedMetric<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    compared_errors: Vec<ComparedErrors<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    never: Vec<OfCell<'a, &'a AbsenceResult>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    diagnoses: Vec<OfCell<'a, CellDiagnosis<'a>>>,
}

/// A result together with the ID of its cell.
#[derive(Debug, Serialize)]
struct OfCell<'a, T> {
    cell: &'a CellId,
    #[serde(flatten)]
    found: T,
}

/// A metric of a candidate against that of its reference.
#[derive(Debug, Serialize)]
struct ComparedMetric<'a> {
    cell: &'a str,
    of: &'a Metric,
    during: Phase,
    op: results::Ops,
    judged: bool,
    ratio: Option<f64>,
    interval: Option<(f64, f64)>,
    result: ComparisonOutcome,
}

/// The failed requests of a candidate and of its reference.
#[derive(Debug, Serialize)]
struct ComparedErrors<'a> {
    cell: &'a str,
    #[serde(flatten)]
    found: &'a results::FailureComparison,
}

/// An expectation of a cell, and its result.
#[derive(Debug, Serialize)]
struct CellExpectation<'a> {
    cell: &'a CellId,
    #[serde(flatten)]
    expectation: &'a Expectation,
    /// The ratio, and its 95 % interval. Infinite values become `null` in JSON.
    ratio: Option<f64>,
    interval: Option<(f64, f64)>,
    judgement: String,
    /// The value in the judged phase and that in the baseline, whose quotient is the ratio.
    #[serde(skip_serializing_if = "Option::is_none")]
    values: Option<[f64; 2]>,
    /// The number of trials that had no throughput, or an infinite latency.
    #[serde(skip_serializing_if = "Option::is_none")]
    unserved_trials: Option<usize>,
    /// The smallest and the largest of the ratios.
    range: Option<(f64, f64)>,
    /// Whether the median is infinite because requests were not served.
    not_served: bool,
    /// The unit of `ratio`, `interval` and `range`, if the bound is a time or a rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    unit: Option<&'static str>,
    /// The value without the faults, if even that misses the bound.
    #[serde(skip_serializing_if = "Option::is_none")]
    missed_without_faults: Option<f64>,
}

/// A history that is not linearizable, or not decided.
#[derive(Debug, Serialize)]
struct HistoryProblem<'a> {
    #[serde(flatten)]
    trial: &'a TrialId,
    history: &'a HistoryVerdict,
}

/// An invalid trial and the reason.
#[derive(Debug, Serialize)]
struct InvalidTrial<'a> {
    #[serde(flatten)]
    trial: &'a TrialId,
    reason: String,
}

/// A trial that took several attempts, and why each earlier one was given up.
#[derive(Debug, Serialize)]
struct RepeatedTrial<'a> {
    #[serde(flatten)]
    trial: &'a TrialId,
    earlier_attempts: &'a [String],
}

impl RunReport {
    /// Judges the run, and writes `verdict.json`.
    ///
    /// # Errors
    /// Fails if it cannot be written.
    pub fn judge(&self, dir: &RunDir) -> Result<RunVerdict, ResultsError> {
        let grounds = VerdictFile::of(&self.analysis);
        results::write_json(&dir.path().join("verdict.json"), &grounds)?;
        Ok(grounds.verdict)
    }
}

impl<'a> VerdictFile<'a> {
    fn of(analysis: &'a Analysis) -> VerdictFile<'a> {
        let cells = || analysis.cells.iter();
        let trials = || cells().flat_map(|cell| &cell.trials);
        let valid = trials().filter(|trial| trial.is_valid()).count();
        // Without a readable experiment, missing trials are unknown.
        let planned = analysis.planned.unwrap_or_else(|| trials().count());
        let histories: Vec<_> = trials().filter_map(HistoryProblem::of).collect();
        let verdict = match Assertion::overall(&analysis.assertions()) {
            BoundVerdict::Inside => RunVerdict::Pass,
            BoundVerdict::Undecided => RunVerdict::Undecided,
            BoundVerdict::Outside => RunVerdict::Fail,
        };
        VerdictFile {
            verdict,
            planned,
            valid,
            invalid: trials().filter_map(InvalidTrial::of).collect(),
            crashed: cells()
                .filter_map(|cell| {
                    Some(OfCell {
                        cell: &cell.id,
                        found: cell.crashes()?,
                    })
                })
                .collect(),
            repeated: trials().filter_map(RepeatedTrial::of).collect(),
            histories,
            never: cells()
                .flat_map(|cell| {
                    cell.absences.iter().map(|found| OfCell {
                        cell: &cell.id,
                        found,
                    })
                })
                .collect(),
            diagnoses: cells()
                .filter_map(|cell| {
                    Some(OfCell {
                        cell: &cell.id,
                        found: cell.diagnosis()?,
                    })
                })
                .collect(),
            expectations: analysis
                .cells
                .iter()
                .flat_map(CellExpectation::of)
                .collect(),
            compared_errors: Vec::from_iter(analysis.comparisons.iter().flat_map(|comparison| {
                let cell = &comparison.name;
                comparison
                    .failures
                    .iter()
                    .map(move |found| ComparedErrors { cell, found })
            })),
            comparisons: analysis
                .comparisons
                .iter()
                .flat_map(ComparedMetric::of)
                .collect(),
        }
    }
}

impl<'a> ComparedMetric<'a> {
    fn of(comparison: &'a CandidateComparison) -> impl Iterator<Item = ComparedMetric<'a>> {
        comparison.metrics.iter().map(|compared| ComparedMetric {
            cell: &comparison.name,
            of: &compared.metric,
            during: compared.phase,
            op: compared.ops,
            judged: compared.is_judged,
            ratio: compared.ratio.map(|ratio| ratio.estimate),
            interval: compared.ratio.and_then(|ratio| ratio.interval),
            result: compared.outcome,
        })
    }
}

impl<'a> CellExpectation<'a> {
    fn of(cell: &'a CellAnalysis) -> impl Iterator<Item = CellExpectation<'a>> {
        cell.expectations.iter().map(|judged| CellExpectation {
            cell: &cell.id,
            expectation: &judged.expectation,
            unit: match judged.expectation.at_least.or(judged.expectation.at_most) {
                Some(Limit::Time(_)) => Some("ms"),
                Some(Limit::Rate(_)) => Some("/s"),
                _ => None,
            },
            missed_without_faults: judged.missed_without_faults,
            ratio: judged.ratio.map(|ratio| ratio.estimate),
            interval: judged.ratio.and_then(|ratio| ratio.interval),
            judgement: judged.verdict.to_string(),
            values: judged
                .ratio
                .filter(|_| !judged.expectation.is_absolute())
                .map(|ratio| ratio.values),
            unserved_trials: judged
                .ratio
                .map(|ratio| ratio.unserved)
                .filter(|count| *count > 0),
            range: judged.ratio.map(|ratio| ratio.range),
            not_served: judged
                .ratio
                .is_some_and(|ratio| ratio.estimate.is_infinite()),
        })
    }
}

impl<'a> HistoryProblem<'a> {
    fn of(trial: &'a TrialAnalysis) -> Option<HistoryProblem<'a>> {
        let history = trial.record.history.as_ref()?;
        let fine = matches!(history, HistoryVerdict::Linearizable { .. });
        (!fine).then_some(HistoryProblem {
            trial: &trial.record.setup.id,
            history,
        })
    }
}

impl<'a> RepeatedTrial<'a> {
    fn of(trial: &'a TrialAnalysis) -> Option<RepeatedTrial<'a>> {
        (trial.record.attempts() > 1).then_some(RepeatedTrial {
            trial: &trial.record.setup.id,
            earlier_attempts: &trial.record.earlier_attempts,
        })
    }
}

impl<'a> InvalidTrial<'a> {
    fn of(trial: &'a TrialAnalysis) -> Option<InvalidTrial<'a>> {
        let reason = trial.record.validity().reason()?.to_owned();
        Some(InvalidTrial {
            trial: &trial.record.setup.id,
            reason,
        })
    }
}
