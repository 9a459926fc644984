//! What the recorded trials say so far: of expectations, of comparisons, and of how many trials there must be.

use std::collections::BTreeMap;
use std::time::Duration;

use results::stats::{Analysis, CellAnalysis};
use results::{Blocks, CandidateComparison, Goal};
use vocab::ids::CellId;

use crate::experiment::{Cell, Experiment};

/// What is still to be measured.
#[derive(Debug, Default)]
pub(super) struct Standing {
    /// How many trials each cell must have, as far as is known now.
    pub(super) wanted: BTreeMap<CellId, u32>,
    /// How long the cells that need more trials may still take.
    pub(super) time_left: Duration,
}

/// Judges an analysis by its experiment.
pub(super) fn judge(analysis: &mut Analysis, experiment: &Experiment) -> Standing {
    analysis.expect(&experiment.spec.expect);
    let by_id: BTreeMap<&CellId, &CellAnalysis> =
        analysis.cells.iter().map(|cell| (&cell.id, cell)).collect();
    let least = experiment.spec.trials.get();
    let (mut standing, mut comparisons) = (Standing::default(), Vec::new());
    for group in experiment.groups() {
        let cells = group.iter().map(|cell| by_id.get(&cell.id).copied());
        let cells = cells.collect::<Option<Vec<_>>>().unwrap_or_default();
        let comparison = compare(experiment, group[0], &cells);
        let mut wanted = least;
        let rule = experiment.adds_trials(group[0]).filter(|rule| {
            let is_open = |cell: &&CellAnalysis| !cell.expectations.is_empty();
            let is_asked = cells.is_empty() || comparison.is_some() || cells.iter().any(is_open);
            is_asked || rule.until != Goal::Decided
        });
        if let Some(rule) = rule {
            let reach = || cells.iter().all(|cell| cell.reaches(rule.until));
            let is_reached = match (&comparison, rule.until) {
                (None, _) => reach(),
                (Some(comparison), Goal::Decided) => comparison.reaches(rule.until) && reach(),
                (Some(comparison), Goal::Precision(_)) => comparison.reaches(rule.until),
            };
            let blocks = Blocks::of(&cells);
            wanted = blocks.wanted(least, rule, is_reached);
            if wanted > blocks.count() {
                standing.time_left += rule.longest.duration().saturating_sub(blocks.took());
            }
        }
        let ids = group.iter().map(|cell| cell.id.clone());
        standing.wanted.extend(ids.map(|id| (id, wanted)));
        comparisons.extend(comparison);
    }
    analysis.comparisons = comparisons;
    analysis.planned = Some(standing.wanted.values().map(|count| *count as usize).sum());
    standing
}

fn compare(
    experiment: &Experiment,
    reference: &Cell,
    cells: &[&CellAnalysis],
) -> Option<CandidateComparison> {
    let spec = experiment.spec.compare.as_ref()?;
    Some(CandidateComparison::of(
        reference.name_of_both_sides(),
        cells.try_into().ok()?,
        &spec.judged(reference),
        spec.tolerance,
    ))
}
