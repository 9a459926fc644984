//! The evidence of a cell together with the verdicts on it.

use std::ops::{Deref, DerefMut};

use evidence::{CellEvidence, Starvation, TrialAnalysis};
use records::{HistoryVerdict, TrialSetup};

use crate::bound::BoundVerdict;
use crate::expect::{AbsenceResult, ExpectationResult};

/// A cell with the results of its expectations. It dereferences to its evidence.
#[derive(Debug, Clone, PartialEq)]
pub struct CellAnalysis {
    /// The trials of the cell, and their statistics.
    pub evidence: CellEvidence,
    /// The results of the expectations on ratios.
    pub expectations: Vec<ExpectationResult>,
    /// The results of the `never` expectations.
    pub absences: Vec<AbsenceResult>,
    /// Whether a linearizable history is an objective. Otherwise only a violation gives a verdict.
    pub expects_linearizable: bool,
}

impl CellAnalysis {
    /// Combines the trials of the cell that `setup` names, without judging them yet.
    pub fn new(setup: &TrialSetup, trials: Vec<TrialAnalysis>) -> CellAnalysis {
        CellAnalysis {
            evidence: CellEvidence::new(setup, trials),
            expectations: Vec::new(),
            absences: Vec::new(),
            expects_linearizable: false,
        }
    }

    /// Returns the verdicts of all expectations of the cell.
    pub fn verdicts(&self) -> Vec<BoundVerdict> {
        let absences = self.absences.iter().map(|result| result.verdict);
        self.expectations
            .iter()
            .map(|result| result.verdict)
            .chain(absences)
            .collect()
    }

    /// Returns whether the histories of all trials are linearizable, or `None` if none was recorded.
    pub fn history_verdict(&self) -> Option<BoundVerdict> {
        let histories = self
            .trials
            .iter()
            .filter_map(|trial| trial.record.history.as_ref());
        let verdicts = histories.map(|history| match history {
            HistoryVerdict::Linearizable { .. } => BoundVerdict::Inside,
            HistoryVerdict::Unknown { .. } => BoundVerdict::Undecided,
            HistoryVerdict::Violated { .. } => BoundVerdict::Outside,
        });
        verdicts.max()
    }

    /// Like [`CellAnalysis::history_verdict`], but a history that nobody asked about earns no pass.
    pub fn history_objective(&self) -> Option<BoundVerdict> {
        self.history_verdict()
            .filter(|verdict| self.expects_linearizable || *verdict != BoundVerdict::Inside)
    }

    /// Whether the experiment sets a condition that this cell could fail.
    pub fn has_objective(&self) -> bool {
        !self.verdicts().is_empty() || self.history_objective().is_some()
    }

    /// Returns the CPUs that the servers had, if the run has stored them.
    pub fn server_cpus(&self) -> Option<records::ServerCpus> {
        self.trials
            .iter()
            .find_map(|trial| trial.record.server_cpus)
    }

    /// Says in a sentence how many trials of these cells ran on a starved machine, if any did.
    pub fn starvation(cells: &[CellAnalysis]) -> Option<String> {
        let trials = cells.iter().flat_map(|cell| &cell.trials);
        Starvation::summary(trials.map(|trial| trial.starvation.as_ref()))
    }
}

impl Deref for CellAnalysis {
    type Target = CellEvidence;

    fn deref(&self) -> &CellEvidence {
        &self.evidence
    }
}

impl DerefMut for CellAnalysis {
    fn deref_mut(&mut self) -> &mut CellEvidence {
        &mut self.evidence
    }
}
