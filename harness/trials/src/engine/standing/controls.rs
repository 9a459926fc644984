//! How many control trials the cells need.

use std::collections::BTreeMap;
use std::time::Duration;

use experiment::Experiment;
use results::stats::CellAnalysis;
use results::{Analysis, Blocks};
use vocab::ids::CellId;

/// A set of control trials, and the cells that use it.
struct Shared<'a> {
    cells: Vec<&'a CellAnalysis>,
    done: u32,
    each: Duration,
}

/// The control trials of a run.
pub(super) struct Controls<'a>(BTreeMap<CellId, Shared<'a>>);

impl<'a> Controls<'a> {
    pub(super) fn of(analysis: &'a Analysis, experiment: &Experiment) -> Controls<'a> {
        let sets = experiment.controls().into_iter().map(|(control, _)| {
            let uses_them = |cell: &&CellAnalysis| {
                cell.valid_trials()
                    .any(|trial| trial.record.setup.control() == Some(&control.id))
            };
            let records = analysis.control_trials.iter().map(|trial| &trial.record);
            let done =
                records.filter(|trial| trial.setup.id.cell == control.id && trial.is_complete());
            let shared = Shared {
                cells: analysis.cells.iter().filter(uses_them).collect(),
                done: done.count() as u32,
                each: control.phases.total().duration()
                    + control.target.target().overhead().duration(),
            };
            (control.id, shared)
        });
        Controls(sets.collect())
    }

    fn of_cell(&self, cell: &CellAnalysis) -> Option<&Shared<'a>> {
        self.0.get(cell.trials.first()?.record.setup.control()?)
    }

    /// Whether a cell lacks some of the controls for the trials that it has, so that it must not be judged yet.
    pub(super) fn are_missing(&self, cell: &CellAnalysis) -> bool {
        let shared = self.of_cell(cell);
        shared.is_some_and(|shared| shared.done < shared.wanted(cell, Blocks::of(&[cell]).count()))
    }

    /// Returns a cell's share of the time that the controls take, once it has one more trial.
    pub(super) fn time(&self, cell: &CellAnalysis) -> Duration {
        let (blocks, shared) = (Blocks::of(&[cell]), self.of_cell(cell));
        shared.map_or(Duration::ZERO, |shared| {
            let count = shared.wanted(cell, blocks.count() + 1);
            // The trials so far know best how long servers take to start.
            let each = if blocks.replaced() == 0 {
                blocks.each()
            } else {
                shared.each
            };
            each * count / shared.cells.len().max(1) as u32
        })
    }

    /// Returns how many trials each control must have, given how many each cell must have.
    pub(super) fn wanted(&self, of_cells: &BTreeMap<CellId, u32>) -> BTreeMap<CellId, u32> {
        let each = self.0.iter().filter_map(|(id, shared)| {
            let cells = shared.cells.iter();
            let wanted =
                cells.filter_map(|cell| Some(shared.wanted(cell, *of_cells.get(&cell.id)?)));
            Some((id.clone(), wanted.max()?))
        });
        each.collect()
    }
}

impl Shared<'_> {
    /// Returns the number of controls for a cell with this many trials.
    fn wanted(&self, cell: &CellAnalysis, trials: u32) -> u32 {
        let paired = cell
            .trials
            .iter()
            .filter(|trial| trial.has_windows())
            .count();
        Blocks::controls(trials.saturating_sub(paired as u32), self.cells.len())
    }
}
