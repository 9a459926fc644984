//! Says how much the slow members really lost.

use std::collections::BTreeMap;

use evidence::ResourceLoss;
use verdict::CellAnalysis;
use vocab::numbers::significant;

/// One sentence for each fault of the cell that limits a resource.
pub(super) fn sentences(cell: &CellAnalysis) -> Vec<String> {
    let mut by_fault: BTreeMap<_, Vec<&ResourceLoss>> = BTreeMap::new();
    for loss in cell.valid_trials().flat_map(|trial| &trial.losses) {
        by_fault.entry(&loss.fault).or_default().push(loss);
    }
    by_fault
        .values()
        .filter_map(|losses| sentence(losses))
        .collect()
}

/// Reports the smallest loss among trials and members, because a fault that was too mild makes a system look tolerant.
fn sentence(losses: &[&ResourceLoss]) -> Option<String> {
    let loss = losses
        .iter()
        .min_by(|a, b| a.share().total_cmp(&b.share()))?;
    let ResourceLoss { node, resource, .. } = loss;
    let (name, unit) = (resource.name, resource.unit);
    let [before, during] = [loss.before, loss.during].map(significant);
    let scope = if losses.len() > 1 {
        "where it was mildest, "
    } else {
        ""
    };
    let percent = (100.0 * loss.share()).round();
    Some(if percent > 0.0 {
        format!(
            "{scope}the fault cut the {name} of {node} by {percent} %, from {before} to {during} {unit}"
        )
    } else {
        format!(
            "{scope}the fault did not reduce the {name} of {node}, which went from {before} to {during} {unit}"
        )
    })
}
