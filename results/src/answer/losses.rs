//! Says how much the slow members really lost.

use evidence::TrialAnalysis;
use verdict::CellAnalysis;

/// The trial that the causes of a cell quote, if it has any. Other trials may have slowed other members.
pub(super) fn trial_of_causes(cell: &CellAnalysis) -> Option<&TrialAnalysis> {
    let found = cell.diagnosis()?;
    (!found.causes.is_empty()).then_some(found.example)
}

/// Describes the faults of the cell that limit a resource: in the trial of its causes, or else each where it was mildest.
pub(super) fn sentences(cell: &CellAnalysis) -> Vec<String> {
    if let Some(trial) = trial_of_causes(cell) {
        let place = match cell.trials.len() {
            1 => String::new(),
            _ => format!("in trial {}, ", trial.record.setup.id.number),
        };
        let losses = Vec::from_iter(trial.losses.iter().map(ToString::to_string));
        return Vec::from_iter((!losses.is_empty()).then(|| place + &losses.join(", and ")));
    }
    let all = cell.valid_trials().flat_map(|trial| &trial.losses);
    Vec::from_iter(cell.losses().into_iter().map(|losses| {
        let mildest = losses[0];
        match all
            .clone()
            .filter(|loss| loss.fault == mildest.fault)
            .count()
        {
            1 => mildest.to_string(),
            _ => format!("where it was mildest, {mildest}"),
        }
    }))
}

/// Warns that a fault took almost nothing.
pub(super) fn warning(cell: &CellAnalysis) -> Option<String> {
    let loss = cell.negligible_loss()?;
    Some(format!(
        "{loss}; that is too little to show that the system tolerates it"
    ))
}

/// Whether the causes may be about another member than the [`warning`].
pub(super) fn warns_of_other_member(cell: &CellAnalysis) -> bool {
    let both = cell.negligible_loss().zip(trial_of_causes(cell));
    both.is_some_and(|(loss, trial)| trial.losses.iter().any(|other| other.node != loss.node))
}
