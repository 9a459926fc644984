//! Shares `measure.total` among the trials with paired windows.

use std::time::Duration;

use experiment::Cell;
use results::{ResultsError, RunDir, TrialRecord};

use super::RunSession;
use crate::plan::PlannedTrial;

/// Some trials are decided early, so an undecided one may take this many times as much of the spare time as it leaves
/// for each later one. A larger factor leaves nothing for the last trials on a noisy machine.
const SHARES: u32 = 3;

/// The number of trials for which time is reserved in each cell that may add some.
const ADDED_TRIALS: u32 = 2;

impl RunSession<'_> {
    /// Limits an estimate to what is left of `measure.total`, which a resumed run or a repeated trial does not get anew.
    pub(super) fn time_left(&self, estimate: Duration) -> Result<Duration, ResultsError> {
        let total = self.experiment.spec.measure.and_then(|rule| rule.total);
        let (Some(total), Some(dir)) = (total, &self.dir) else {
            return Ok(estimate);
        };
        Ok(estimate.min(total.duration().saturating_sub(time_spent(dir)?)))
    }

    /// The cell with the time that its next trial may take. `open` has that trial and all planned ones after it.
    pub(super) fn with_time_share(
        &self,
        dir: &RunDir,
        cell: &Cell,
        open: &[&PlannedTrial],
    ) -> Result<Cell, ResultsError> {
        let mut cell = cell.clone();
        if let (Some(rule), Some(paired)) = (&mut cell.measure, &cell.phases.paired)
            && let Some(total) = rule.total
        {
            let spent = time_spent(dir)?;
            let planned: Duration = open.iter().map(|trial| trial.estimate()).sum();
            let cells = self.experiment.cells.iter();
            let adding = cells
                .filter(|cell| cell.measure.is_none() && !self.impossible.contains_key(&cell.id));
            let added = adding
                .map(|cell| cell.phases.total().duration())
                .sum::<Duration>()
                * ADDED_TRIALS;
            let spare = total.duration().saturating_sub(spent + planned + added);
            let rivals = open
                .iter()
                .filter(|trial| trial.cell.measure.is_some())
                .count();
            let allowed = paired.total().duration() + share(spare, rivals as u32);
            rule.longest = rule.longest.min(allowed.into());
        }
        Ok(cell)
    }
}

fn time_spent(dir: &RunDir) -> Result<Duration, ResultsError> {
    let records = dir.completed_trials()?;
    Ok(records.iter().map(TrialRecord::time_spent).sum())
}

/// Returns the next trial's share of the spare time, in whole seconds. Some time is always left for later trials, and
/// the last trial may take all of it.
fn share(spare: Duration, trials: u32) -> Duration {
    let shares = SHARES + trials.saturating_sub(1);
    Duration::from_secs((spare * SHARES / shares).as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trial_leaves_time_for_those_after_it() {
        let seconds = [1, 3, 7].map(|trials| share(Duration::from_secs(120), trials).as_secs());
        assert_eq!(seconds, [120, 72, 40]);
    }
}
