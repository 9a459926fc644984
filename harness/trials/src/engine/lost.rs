//! The strategy that repeats the trials in which a node failed or a load worker died.
//!
//! It only sets them aside, and the other strategies then find them missing.

use std::collections::BTreeSet;

use experiment::Experiment;
use results::{HistoryVerdict, InvalidCause, TrialRecord};
use vocab::ids::TrialId;

use super::{Outcomes, Setback, Step, Strategy};

/// Repeats each such trial once, since its own fault may be what ends the node. A resumed run tries again.
pub(super) struct LostTrials;

impl Strategy for LostTrials {
    fn next(&self, outcomes: &Outcomes) -> Option<Step> {
        let trials = Vec::from_iter(outcomes.lost.difference(&outcomes.set_aside).cloned());
        (!trials.is_empty()).then_some(Step::SetAside(trials, Setback::LostNode))
    }
}

/// Returns whether a trial lost a node or a load worker, and shows nothing that a repetition would hide.
pub(crate) fn is_lost(record: &TrialRecord) -> bool {
    matches!(
        record.invalid_cause(),
        Some(InvalidCause::NodeFailed | InvalidCause::WorkerDied)
    ) && !shows_a_defect(record)
}

pub(super) fn shows_a_defect(record: &TrialRecord) -> bool {
    record.crash.is_some() || matches!(record.history, Some(HistoryVerdict::Violated { .. }))
}

/// Lists the trials that are lost. The two sides of a comparison are repeated together, or not at all.
pub(crate) fn repeatable_trials<'a>(
    experiment: &Experiment,
    records: &(impl Iterator<Item = &'a TrialRecord> + Clone),
) -> BTreeSet<TrialId> {
    let mut trials = BTreeSet::new();
    for lost in records.clone().filter(|record| is_lost(record)) {
        let TrialId { cell, number } = &lost.setup.id;
        let mut groups = experiment.groups().into_iter();
        let group = groups
            .find(|group| group.iter().any(|side| side.id == *cell))
            .unwrap_or_default();
        let sides = records.clone().filter(|record| {
            let id = &record.setup.id;
            id.number == *number && group.iter().any(|side| side.id == id.cell)
        });
        if !sides.clone().any(shows_a_defect) {
            trials.extend(sides.map(|record| record.setup.id.clone()));
        }
    }
    trials
}
