//! Groups the cells that need further trials together to decide the figures' claims.

use std::collections::BTreeSet;

use experiment::Experiment;
use results::Analysis;
use results::figure::ClaimVerdict;
use results::stats::{Check, Reason};
use vocab::ids::CellId;

/// Cells that claims compare with each other. Their trials are paired by number, so they must have equally many.
pub(super) struct ComparedCells {
    pub(super) cells: BTreeSet<CellId>,
    pub(super) is_decided: bool,
}

/// Returns disjoint sets of compared cells.
pub(super) fn compared_cells(analysis: &Analysis, experiment: &Experiment) -> Vec<ComparedCells> {
    // A failure that may be chance leaves its figure open, so its cells are measured further.
    let counted = experiment.spec.figures.iter().flat_map(|figure| {
        let mut all = figure.comparisons(&analysis.cells);
        all.retain(|comparison| comparison.verdict != ClaimVerdict::Impossible);
        let count = all.len();
        all.into_iter().map(move |comparison| {
            let is_decided = comparison.verdict_among(count) != ClaimVerdict::Undecided
                // Further trials would not make the fault any more severe, nor the pauses any rarer.
                || matches!(comparison.reason, Some(Reason::Check(Check::FeltFault) | Reason::Paused(_)));
            (is_decided, comparison.cells)
        })
    });
    let mut sets = Vec::<ComparedCells>::new();
    for (is_decided, cells) in counted {
        let own = BTreeSet::from_iter(cells);
        if own.is_empty() {
            continue;
        }
        let mut joined = ComparedCells {
            cells: own.clone(),
            is_decided,
        };
        for other in sets.extract_if(.., |other| !other.cells.is_disjoint(&own)) {
            joined.cells.extend(other.cells);
            joined.is_decided &= other.is_decided;
        }
        sets.push(joined);
    }
    sets
}
