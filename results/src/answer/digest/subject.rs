//! What a headline is about. The question chooses it: an objective comes first, then the outage that a stopped member causes, and
//! then whatever suffered.

use std::cmp::Reverse;

use evidence::Metric;
use verdict::{Absence, BoundVerdict, CellAnalysis, Expectation, ExpectationResult};
use vocab::ids::Phase;

use super::harm::suffered;
use super::measure::Measure;
use crate::answer::finding::{has_fault_phase, has_violation};
use crate::answer::reasons;

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Subject<'a> {
    Bound(&'a Expectation),
    Absence(&'a Absence),
    History,
    /// Nothing was expected.
    Measure(Measure),
}

impl<'a> Subject<'a> {
    fn objectives(cell: &'a CellAnalysis) -> impl Iterator<Item = (BoundVerdict, Subject<'a>)> {
        let bounds = cell.expectations.iter();
        let bounds = bounds.map(|result| (result.verdict, Subject::Bound(&result.expectation)));
        let absences = cell.absences.iter();
        let absences =
            absences.map(|result| (result.verdict, Subject::Absence(&result.expectation)));
        let history = cell
            .history_objective()
            .map(|verdict| (verdict, Subject::History));
        bounds.chain(absences).chain(history)
    }

    /// Of several objectives, the first one with the worst verdict is chosen.
    pub(super) fn of(cell: &'a CellAnalysis, is_stopped: bool) -> Subject<'a> {
        let outage = Measure::of(Metric::Outage, Phase::Fault);
        match Subject::objectives(cell).min_by_key(|(verdict, _)| Reverse(*verdict)) {
            _ if has_violation(cell) => Subject::History,
            Some((_, objective)) => objective,
            None if is_stopped && outage.read(cell).is_some() => Subject::Measure(outage),
            None => Subject::Measure(suffered(cell).unwrap_or_else(|| usual(cell))),
        }
    }

    /// Returns the verdict on this objective in a cell, unless it does not apply there.
    pub(super) fn verdict(&self, cell: &CellAnalysis) -> Option<BoundVerdict> {
        match self {
            Subject::Bound(_) => Some(self.judged(cell)?.verdict),
            Subject::Absence(absence) => {
                let mut results = cell.absences.iter();
                let result = results.find(|result| result.expectation.never == absence.never)?;
                Some(result.verdict)
            }
            Subject::History => cell.history_verdict(),
            Subject::Measure(_) => None,
        }
    }

    pub(super) fn judged<'c>(&self, cell: &'c CellAnalysis) -> Option<&'c ExpectationResult> {
        let mut results = cell.expectations.iter();
        results
            .find(|result| matches!(self, Subject::Bound(bound) if result.expectation == **bound))
    }

    /// Whether something can be said about this subject in a cell.
    pub(super) fn applies_to(&self, cell: &CellAnalysis) -> bool {
        matches!(self, Subject::Measure(_)) || self.verdict(cell).is_some()
    }

    /// Returns the quantity behind this subject, if it has one. A bound may be about another kind of request in each cell.
    pub(super) fn measure(&self, cell: &CellAnalysis) -> Option<Measure> {
        match self {
            Subject::Measure(measure) => Some(measure.clone()),
            _ => self.judged(cell).map(Measure::judged),
        }
    }

    /// Orders cells by this subject, the worst first.
    pub(super) fn rank(&self, cell: &CellAnalysis) -> impl Ord + use<> {
        let harm = self
            .measure(cell)
            .and_then(|measure| Some(measure.metric.harm(measure.read(cell)?.estimate)));
        // The bits of numbers that are not negative have the same order as their values.
        Reverse((
            cell.crashes().is_some(),
            self.verdict(cell),
            harm.map(f64::to_bits),
        ))
    }

    /// States the objective, if the clauses about the cells leave it out.
    pub(super) fn objective(&self) -> Option<String> {
        let Subject::Bound(bound) = self else {
            return None;
        };
        let noun = match bound.of {
            Metric::Outage => "an outage".to_owned(),
            Metric::Max => "a latency".to_owned(),
            Metric::Errors => "an error rate".to_owned(),
            _ => format!("a {}", Measure::of(bound.of.clone(), bound.during).noun()),
        };
        Some(format!(
            "The objective is {noun} of {}",
            reasons::bounds(bound)
        ))
    }

    /// Says how the other objectives have fared in these cells, if there are any.
    pub(super) fn others(&self, cells: &'a [CellAnalysis]) -> Option<&'static str> {
        let all = cells.iter().flat_map(Subject::objectives);
        let others = all.filter(|(_, other)| other != self);
        Some(match others.map(|(verdict, _)| verdict).max()? {
            BoundVerdict::Inside => "Every other objective holds",
            BoundVerdict::Undecided => "Another objective is undecided",
            BoundVerdict::Outside => "Another objective is broken too",
        })
    }
}

/// The measure in which harm would have shown first. A fixed rate keeps the throughput as it is.
fn usual(cell: &CellAnalysis) -> Measure {
    if !has_fault_phase(cell) {
        Measure::of(Metric::Throughput, Phase::Baseline)
    } else if cell.valid_trials().any(|trial| trial.record.fixed_rate) {
        Measure::of(Metric::P99, Phase::Fault)
    } else {
        Measure::of(Metric::Throughput, Phase::Fault)
    }
}
