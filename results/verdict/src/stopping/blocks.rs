//! How many trials a cell needs. The answer follows from the recorded trials alone, so a resumed run and a report that is drawn
//! later come to the same number as the run itself.

use std::time::Duration;

use evidence::{Looks, TrialAnalysis};
use records::{Goal, StoppingRule};

use crate::cell::CellAnalysis;

/// After this many consecutive blocks with an invalid trial, more blocks are unlikely to help.
const MAX_CONSECUTIVE_INVALID: usize = 3;

/// Harm that hits every second start is missed by three trials once in 8 runs, and by this many once in 256.
const MIN_TRIALS_TO_PASS: usize = 8;

/// The trials of cells that are measured together, grouped by trial number. The cells are either a single cell, or a
/// reference and its candidate.
pub struct Blocks<'a> {
    /// The blocks that every cell has completed, by their numbers.
    complete: Vec<Vec<&'a TrialAnalysis>>,
    /// The highest number of a trial that was begun.
    highest: u32,
}

impl<'a> Blocks<'a> {
    /// Groups the trials of these cells into blocks.
    pub fn of(cells: &[&'a CellAnalysis]) -> Blocks<'a> {
        let complete = |cell: &'a CellAnalysis| {
            let trials = cell.trials.iter();
            trials.filter(|trial| trial.record.is_complete())
        };
        let number = |trial: &TrialAnalysis| trial.record.setup.id.number;
        let first = cells.first().into_iter().flat_map(|cell| complete(cell));
        let blocks = first.filter_map(|first| {
            let same = |cell| complete(cell).find(|trial| number(trial) == number(first));
            cells.iter().copied().map(same).collect()
        });
        let all = cells.iter().flat_map(|cell| &cell.trials);
        Blocks {
            complete: blocks.collect(),
            highest: all.map(number).max().unwrap_or(0),
        }
    }

    /// The blocks whose trials are all valid.
    pub(crate) fn valid(&self) -> impl Iterator<Item = &[&'a TrialAnalysis]> {
        self.complete
            .iter()
            .map(Vec::as_slice)
            .filter(|block| is_valid(block))
    }

    /// Whether there are enough valid blocks to stop early with a pass.
    pub fn suffice_to_pass(&self) -> bool {
        self.valid().count() >= MIN_TRIALS_TO_PASS
    }

    /// The number of complete blocks.
    pub fn count(&self) -> u32 {
        self.complete.len() as u32
    }

    /// Returns the total duration of the complete blocks.
    pub fn took(&self) -> Duration {
        self.complete.iter().map(|block| took(block)).sum()
    }

    /// Returns the number of blocks that are currently needed: at least `least`, and one more than are complete while
    /// `rule` asks for more.
    pub fn wanted(&self, least: u32, rule: StoppingRule, is_reached: bool) -> u32 {
        let (done, begun) = (self.count(), least.max(self.highest));
        if done < begun {
            return begun;
        }
        let may_stop = is_reached && Looks::of_trials(true).is_due(self.valid().count());
        let is_late = self.took() + self.took() / done.max(1) > rule.longest.duration();
        let latest = self.complete.iter().rev();
        let is_hopeless =
            latest.take_while(|block| !is_valid(block)).count() >= MAX_CONSECUTIVE_INVALID;
        // A crash is final, so it ends the measurement. Claims get a few trials anyway, because they report how often it happens.
        let mut trials = self.complete.iter().flatten();
        let has_crashed = trials.any(|trial| trial.record.crash.is_some())
            && (rule.until != Goal::Claims || done as usize >= MAX_CONSECUTIVE_INVALID);
        done + u32::from(!(may_stop || is_late || is_hopeless || has_crashed))
    }
}

fn is_valid(block: &[&TrialAnalysis]) -> bool {
    block.iter().all(|trial| trial.is_valid())
}

/// Whether the trials of a block ran at the same time.
pub(crate) fn are_twins(block: &[&TrialAnalysis]) -> bool {
    let [first, second] = block else {
        return false;
    };
    let (first, second) = (first.record.span(), second.record.span());
    first.0 < second.1 && second.0 < first.1
}

pub(crate) fn took(block: &[&TrialAnalysis]) -> Duration {
    let each = block.iter().map(|trial| trial.record.took());
    if are_twins(block) {
        each.max().unwrap_or_default()
    } else {
        each.sum()
    }
}
