//! Says after each trial what its cell has shown so far.

use std::collections::{BTreeMap, BTreeSet};

use experiment::Experiment;
use results::answer::estimate_so_far;
use results::{Analysis, CandidateComparison, ResultsError, RunDir};
use vocab::ids::CellId;

use crate::engine::standing;
use crate::plan::PlannedTrial;
use crate::run::report::stops_member;

/// The analysis of each group of cells, under the name of its first one, so that no trial is loaded twice.
#[derive(Default)]
pub(super) struct Estimates(BTreeMap<CellId, Analysis>);

impl Estimates {
    /// Returns the estimate after the trials of a `group`. A control trial has none, and neither has a cell without a valid trial.
    pub(super) fn after(
        &mut self,
        group: &[PlannedTrial],
        experiment: &Experiment,
        run: &RunDir,
    ) -> Result<Option<String>, ResultsError> {
        let Some(first) = group
            .iter()
            .filter(|trial| trial.order > 0)
            .min_by_key(|trial| &trial.id.cell)
        else {
            return Ok(None);
        };
        let controls = group.iter().filter_map(|trial| trial.cell.control.as_ref());
        let cells = BTreeSet::from_iter(group.iter().map(|trial| &trial.id.cell).chain(controls));
        let earlier = self.0.remove(&first.id.cell);
        let mut analysis = Analysis::of_stored(run, run.trials_of(&cells)?, earlier)?;
        let words = if experiment.spec.compare.is_some() {
            standing::judge(&mut analysis, experiment);
            analysis
                .comparisons
                .first()
                .map(CandidateComparison::sentence)
        } else {
            standing::expect(&mut analysis, experiment);
            let measured = analysis.cells.iter().find(|cell| !cell.phases.is_empty());
            measured.map(|cell| estimate_so_far(cell, stops_member(&first.cell)))
        };
        self.0.insert(first.id.cell.clone(), analysis);
        Ok(words)
    }
}
