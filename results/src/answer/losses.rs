//! Says how much the slow members really lost.

use verdict::CellAnalysis;

/// One sentence for each fault of the cell that limits a resource.
pub(super) fn sentences(cell: &CellAnalysis) -> Vec<String> {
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
