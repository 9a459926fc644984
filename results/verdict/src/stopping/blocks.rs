//! How many trials a cell needs. The answer follows from the recorded trials alone, so a resumed run and a report that is drawn
//! later come to the same number as the run itself.

use std::time::Duration;

use evidence::{Rule, TrialAnalysis};
use records::{Goal, StoppingRule};

use crate::cell::CellAnalysis;

/// After this many consecutive blocks with an invalid trial, more blocks are unlikely to help.
const MAX_CONSECUTIVE_INVALID: usize = 3;

/// The control trials of a single cell at its first look.
const FIRST_CONTROLS: u32 = 2;

/// In a long measurement, a single cell has this many trials for each control.
const TRIALS_PER_CONTROL: u32 = 4;

/// The trials of cells that are measured together, grouped by trial number. The cells are either a single cell, or a
/// reference and its candidate.
pub struct Blocks<'a> {
    /// The blocks that every cell has completed, by their numbers.
    complete: Vec<Vec<&'a TrialAnalysis>>,
    /// The highest number of a trial that was begun.
    highest: u32,
    /// Whether a pass still needs its trial with a longer fault.
    owes_longer_fault: bool,
    /// The valid trials that give no ratio, because their baselines were low.
    low_baselines: u32,
}

impl<'a> Blocks<'a> {
    /// The numbers of valid blocks at the first two looks. The third is at the time limit. A pass waits for the second, because
    /// three trials would too often miss harm that hits only some starts.
    pub const LOOKS: [u32; 2] = [3, 5];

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
            owes_longer_fault: matches!(cells, [cell] if cell.owes_longer_fault()),
            low_baselines: if let [cell] = cells {
                cell.low_baselines()
            } else {
                0
            },
        }
    }

    /// The blocks whose trials are all valid.
    pub(crate) fn valid(&self) -> impl Iterator<Item = &[&'a TrialAnalysis]> {
        self.complete
            .iter()
            .map(Vec::as_slice)
            .filter(|block| is_valid(block))
    }

    /// Whether a block is superseded by two whose faults are longer.
    fn is_replaced(&self, block: &[&TrialAnalysis]) -> bool {
        let own = block[0].planned_fault_length();
        let longer = self
            .valid()
            .filter(|other| other[0].planned_fault_length() > own);
        is_valid(block) && longer.count() > 1
    }

    fn current(&self) -> impl Iterator<Item = &[&'a TrialAnalysis]> {
        let all = self.complete.iter().map(Vec::as_slice);
        all.filter(|block| !self.is_replaced(block))
    }

    /// The number of complete blocks that later ones have superseded.
    pub fn replaced(&self) -> u32 {
        self.count() - self.current().count() as u32
    }

    fn current_valid(&self) -> u32 {
        let valid = self.current().filter(|block| is_valid(block));
        (valid.count() as u32).saturating_sub(self.low_baselines)
    }

    /// Whether there are enough valid blocks to stop early with a pass.
    pub fn suffice_to_pass(&self) -> bool {
        self.current_valid() >= Blocks::LOOKS[1] || !Rule::FiveTrials.applies()
    }

    /// Whether the measurement may stop or change its course now, if `least` blocks were planned.
    pub fn is_look(&self, least: u32) -> bool {
        let valid = self.current_valid();
        if self.is_of_earlier_version() {
            return valid >= Blocks::LOOKS[0];
        }
        let planned = self.complete.iter().take(least as usize);
        let planned = planned.filter(|block| is_valid(block) && !self.is_replaced(block));
        let planned = planned.count() as u32;
        Blocks::LOOKS.map(|look| look.max(planned)).contains(&valid)
    }

    /// Whether the run was begun by a version that had other looks, and no control trials.
    pub fn is_of_earlier_version(&self) -> bool {
        let first = self.complete.first();
        first.is_some_and(|block| block[0].record.setup.design.is_none())
    }

    /// Returns how long the next block will probably take.
    pub fn each(&self) -> Duration {
        // An invalid trial is never replaced, but it does not show how long the longer ones take.
        let has_moved_on = self.replaced() > 0;
        let alike = Vec::from_iter(
            self.current()
                .filter(|block| !has_moved_on || is_valid(block))
                .map(took),
        );
        alike.iter().sum::<Duration>() / alike.len().max(1) as u32
    }

    /// Returns the number of controls that go with this many trials in each of the `sharing` cells. They begin at the first look,
    /// and their number grows with the root of that of the cells, as in Dunnett's design.
    pub fn controls(trials: u32, sharing: usize) -> u32 {
        let own =
            FIRST_CONTROLS.max(trials / TRIALS_PER_CONTROL) * u32::from(trials >= Blocks::LOOKS[0]);
        trials.min((f64::from(own) * (sharing as f64).sqrt()) as u32)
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
        let may_stop = is_reached && self.is_look(least);
        // Trials that replace others always get to their first look, because fewer would say less than those did.
        let is_late = self.took() + self.each() > rule.longest.duration()
            && !self.owes_longer_fault
            && (self.replaced() == 0 || done - self.replaced() >= Blocks::LOOKS[0]);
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
