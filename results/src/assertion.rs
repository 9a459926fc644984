//! The individual checks behind a verdict, in the form that CI systems expect.

use crate::analysis::Analysis;
use crate::candidate::CandidateComparison;
use crate::record::HistoryVerdict;
use crate::stats::BoundVerdict;

/// A condition that must hold for the run to pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assertion {
    /// The cell that the assertion is about, or `run`.
    pub cell: String,
    /// The name of the condition, which is stable across runs.
    pub name: String,
    /// A description of the observed result.
    pub found: String,
    /// Whether the condition holds.
    pub verdict: BoundVerdict,
}

impl Assertion {
    /// The name of the assertion that a crash breaks.
    pub const NO_CRASH: &str = "no member crashes";

    /// Returns the worst verdict of the assertions.
    pub fn overall(all: &[Assertion]) -> BoundVerdict {
        BoundVerdict::of_all(all.iter().map(|assertion| assertion.verdict))
    }
}

impl Analysis {
    /// Whether a crash of this cell is what a figure set out to reproduce, so that it does not fail the run.
    pub(crate) fn is_claimed_to_crash(&self, cell: &vocab::ids::CellId) -> bool {
        let claims = self.figures.iter().flat_map(|figure| &figure.claims);
        let of_crashes =
            claims.filter(|result| result.claim.shows == Some(crate::figure::Observation::Crash));
        of_crashes
            .flat_map(|result| &result.comparisons)
            .any(|comparison| comparison.cells.contains(cell))
    }

    /// Returns the run's assertions: all trials were run and are valid, no member has crashed, the histories are
    /// linearizable, the expectations hold, and no candidate is worse.
    pub fn assertions(&self) -> Vec<Assertion> {
        let mut all = Vec::new();
        let mut add = |cell: &str, name: &str, found, verdict| {
            all.push(Assertion {
                cell: cell.to_owned(),
                name: name.to_owned(),
                found,
                verdict,
            });
        };
        let known = |holds| {
            if holds {
                BoundVerdict::Inside
            } else {
                BoundVerdict::Undecided
            }
        };
        let begun: usize = self.cells.iter().map(|cell| cell.trials.len()).sum();
        let planned = self.planned.unwrap_or(begun);
        add(
            "run",
            "all trials were run",
            format!("{begun} of {planned}"),
            known(begun == planned),
        );
        for cell in &self.cells {
            let id = cell.id.as_str();
            let invalid = cell
                .invalid_by_reason()
                .into_iter()
                .map(|(trials, reason)| format!("{trials}: {reason}"));
            let invalid: Vec<_> = invalid.collect();
            add(
                id,
                "trials are valid",
                invalid.join("; "),
                known(invalid.is_empty()),
            );
            if let Some(crashes) = cell
                .crashes()
                .filter(|_| !self.is_claimed_to_crash(&cell.id))
            {
                // A candidate that fixes a crash must not fail because its reference crashes.
                let verdict = if self
                    .comparisons
                    .iter()
                    .any(|comparison| comparison.reference == cell.id)
                {
                    BoundVerdict::Undecided
                } else {
                    BoundVerdict::Outside
                };
                add(id, Assertion::NO_CRASH, crashes.with_last_words(), verdict);
            }
            for trial in &cell.trials {
                let Some(history) = &trial.record.history else {
                    continue;
                };
                let verdict = match history {
                    HistoryVerdict::Linearizable { .. } => BoundVerdict::Inside,
                    HistoryVerdict::Violated { .. } => BoundVerdict::Outside,
                    HistoryVerdict::Unknown { .. } => BoundVerdict::Undecided,
                };
                add(
                    id,
                    &format!("trial {} is linearizable", trial.record.setup.id.number),
                    history.to_string(),
                    verdict,
                );
            }
            for judged in &cell.absences {
                add(
                    id,
                    &judged.expectation.to_string(),
                    judged.to_string(),
                    judged.verdict,
                );
            }
            for judged in &cell.expectations {
                add(
                    id,
                    &judged.expectation.to_string(),
                    judged.to_string(),
                    judged.verdict,
                );
            }
        }
        all.extend(
            self.comparisons
                .iter()
                .flat_map(CandidateComparison::assertions),
        );
        all
    }
}
