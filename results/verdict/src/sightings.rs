//! The rule that a cell has a cause or a symptom if most of its trials show it.

use evidence::{CellEvidence, Diagnosis, Sighting, Symptom, TrialAnalysis};
use serde::Serialize;

/// A cause or symptom that most trials of a cell show.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Repeated<T> {
    /// The cause or symptom.
    pub name: T,
    /// The number of trials that show it.
    pub trials: usize,
    /// The number of trials that were examined.
    pub of: usize,
    /// Sentences that describe the evidence, with the numbers of the first trial that shows it.
    pub evidence: String,
}

/// Returns the finding if most trials have evidence of it.
pub(crate) fn repeated<T>(
    name: T,
    trials: &[&TrialAnalysis],
    evidence: impl Fn(&Diagnosis) -> Option<String>,
) -> Option<Repeated<T>> {
    let mut seen = Vec::from_iter(trials.iter().filter_map(|trial| evidence(&trial.diagnosis)));
    (2 * seen.len() > trials.len()).then(|| Repeated {
        name,
        trials: seen.len(),
        of: trials.len(),
        evidence: seen.swap_remove(0),
    })
}

impl<T> Repeated<T> {
    /// Returns the evidence, with the number of trials that show it unless all do.
    pub fn text(&self) -> String {
        if self.trials == self.of {
            self.evidence.clone()
        } else {
            format!(
                "{} This was seen in {} of {} trials.",
                self.evidence, self.trials, self.of
            )
        }
    }
}

/// The symptom, if most trials have it.
pub(crate) fn symptom(cell: &CellEvidence, symptom: Symptom) -> Option<Repeated<Symptom>> {
    let mut trials = observed_trials(cell);
    // Crashed trials count only for memory growth, which may explain the crash. That a system stays slow after a
    // crash is expected.
    trials.retain(|trial| trial.is_valid() || symptom == Symptom::MemoryGrowth);
    repeated(symptom, &trials, |diagnosis| {
        match diagnosis.symptoms.get(&symptom)? {
            Sighting::Seen(evidence) => Some(evidence.clone()),
            Sighting::Absent | Sighting::Undecided(_) => None,
        }
    })
}

pub(crate) fn observed_trials(cell: &CellEvidence) -> Vec<&TrialAnalysis> {
    let counted = cell
        .trials
        .iter()
        .filter(|trial| trial.is_valid() || trial.record.crash.is_some());
    counted
        .filter(|trial| !trial.diagnosis.symptoms.is_empty())
        .collect()
}
