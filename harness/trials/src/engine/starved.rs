//! The strategy that repeats the trials of a starved machine, which decide no claim.
//!
//! It only sets them aside, and the other strategies then find them missing. That happens after the whole batch, because a busy
//! spell of a host often outlasts a trial. The choice does not depend on throughput or latency, so it favours no verdict.

use experiment::Experiment;
use results::{Analysis, Goal};
use vocab::ids::TrialId;

use super::lost::shows_a_defect;
use super::{Outcomes, Setback, Step, Strategy};

/// Repeats each starved trial once. A resumed run tries again, since the machine may have recovered.
pub(super) struct StarvedTrials<'a>(pub(super) &'a Experiment);

impl Strategy for StarvedTrials<'_> {
    fn next(&self, outcomes: &Outcomes) -> Option<Step> {
        let mut trials = repeatable_trials(self.0, outcomes.analysis()?);
        trials.retain(|id| !outcomes.set_aside.contains(id));
        (!trials.is_empty()).then_some(Step::SetAside(trials, Setback::Starved))
    }
}

/// Lists the starved trials that only claims rest on. A repetition must not hide anything that could fail the run.
pub(crate) fn repeatable_trials(experiment: &Experiment, analysis: &Analysis) -> Vec<TrialId> {
    let spec = &experiment.spec;
    if spec.measure.is_none_or(|rule| rule.until != Goal::Claims)
        || spec.compare.is_some()
        || !spec.expect.is_empty()
    {
        return Vec::new();
    }
    let trials = analysis.cells.iter().flat_map(|cell| &cell.trials);
    trials
        .filter(|trial| trial.starvation.is_some())
        .map(|trial| &trial.record)
        .filter(|record| record.is_complete() && !shows_a_defect(record))
        .map(|record| record.setup.id.clone())
        .collect()
}
