//! Which cells need control trials, and how many.

use std::collections::BTreeMap;
use std::time::Duration;

use experiment::Experiment;
use results::figure::ClaimComparison;
use results::stats::CellAnalysis;
use results::{Analysis, Blocks, TrialRecord};
use vocab::ids::CellId;

/// A set of control trials.
struct Shared {
    /// The number of cells that can use it.
    users: usize,
    done: u32,
    took: Duration,
    /// The planned duration of one trial.
    each: Duration,
}

/// The control trials of a run.
pub(super) struct Controls {
    sets: BTreeMap<CellId, Shared>,
    /// The cells on which drift could decide a claim.
    claimed: Vec<CellId>,
}

impl Controls {
    pub(super) fn of(analysis: &Analysis, experiment: &Experiment) -> Controls {
        let sets = experiment.controls().into_iter().map(|(control, users)| {
            let records = analysis.control_trials.iter().map(|trial| &trial.record);
            let done =
                records.filter(|trial| trial.setup.id.cell == control.id && trial.is_complete());
            let shared = Shared {
                users: users.len(),
                done: done.clone().count() as u32,
                took: done.map(TrialRecord::took).sum(),
                each: control.phases.total().duration()
                    + control.target.target().overhead().duration(),
            };
            (control.id, shared)
        });
        let sets = BTreeMap::from_iter(sets);
        let figures = experiment.spec.figures.iter().filter(|_| !sets.is_empty());
        let claims = figures.flat_map(|figure| figure.comparisons(&analysis.cells));
        let claimed = claims
            .filter(ClaimComparison::needs_controls)
            .flat_map(|claim| claim.cells);
        Controls {
            claimed: claimed.collect(),
            sets,
        }
    }

    fn of_cell(&self, cell: &CellAnalysis) -> Option<(&CellId, &Shared)> {
        self.sets
            .get_key_value(cell.trials.first()?.record.setup.control()?)
    }

    /// Returns a cell's share of the time that the controls took.
    pub(super) fn time(&self, cell: &CellAnalysis) -> Duration {
        self.of_cell(cell).map_or(Duration::ZERO, |(_, shared)| {
            shared.took / shared.users as u32
        })
    }

    /// Returns the control for which a cell must wait, and how many trials of it, if they fit into the time that is `left`.
    pub(super) fn missing(&self, cell: &CellAnalysis, left: Duration) -> Option<(CellId, u32)> {
        let ((id, shared), blocks) = (self.of_cell(cell)?, Blocks::of(&[cell]));
        let wanted = Blocks::controls(blocks.count() - blocks.replaced(), shared.users);
        let missing = wanted.checked_sub(shared.done).filter(|count| *count > 0)?;
        // The trials so far know best how long servers take to start.
        let each = cell.valid_trials().map(|trial| trial.record.took()).min();
        let each = each
            .filter(|_| blocks.replaced() == 0)
            .unwrap_or(shared.each);
        let fits = each * missing / shared.users as u32 <= left;
        (fits && (self.claimed.contains(&cell.id) || cell.needs_controls()))
            .then(|| (id.clone(), wanted))
    }
}
