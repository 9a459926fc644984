//! What is left of `measure.total`.

use std::time::Duration;

use results::{ResultsError, TrialRecord};

use super::RunSession;

impl RunSession<'_> {
    /// Limits an estimate to what is left of `measure.total`, which a resumed run or a repeated trial does not get anew.
    pub(super) fn time_left(&self, estimate: Duration) -> Result<Duration, ResultsError> {
        let total = self.experiment.spec.measure.and_then(|rule| rule.total);
        let (Some(total), Some(dir)) = (total, &self.dir) else {
            return Ok(estimate);
        };
        let spent = dir
            .completed_trials()?
            .iter()
            .map(TrialRecord::time_spent)
            .sum();
        Ok(estimate.min(total.duration().saturating_sub(spent)))
    }
}
