//! The conditions on which a run passes.

use records::HistoryVerdict;

use super::Analysis;
use crate::assertion::Assertion;
use crate::bound::BoundVerdict;
use crate::candidate::CandidateComparison;
use crate::figure::Observation;

impl Analysis {
    /// Whether a crash of this cell is what a figure set out to reproduce, so that it does not fail the run.
    pub fn is_claimed_to_crash(&self, cell: &vocab::ids::CellId) -> bool {
        let claims = self.figures.iter().flat_map(|figure| &figure.claims);
        let of_crashes = claims.filter(|result| result.claim.shows == Some(Observation::Crash));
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
