//! The strategies for whole trials. Both take them from the randomised blocks of the plan, in which the two sides of a comparison
//! form one group.

use std::collections::BTreeSet;
use std::time::Duration;

use experiment::Experiment;
use vocab::ids::TrialId;

use super::{Batch, Group, Outcomes, Step, Strategy};
use crate::plan::Plan;

/// Runs the number of trials that the experiment states.
pub(super) struct PlannedTrials<'a>(pub(super) &'a Experiment);

impl Strategy for PlannedTrials<'_> {
    fn next(&self, outcomes: &Outcomes) -> Option<Step> {
        batch(open(planned(self.0), &outcomes.complete, outcomes), || {
            Plan::longest(self.0)
        })
    }
}

/// Adds trials to the cells and comparisons that have not reached the goal of `measure`.
pub(super) struct AddedTrials<'a>(pub(super) &'a Experiment);

impl Strategy for AddedTrials<'_> {
    fn next(&self, outcomes: &Outcomes) -> Option<Step> {
        let AddedTrials(experiment) = self;
        experiment.spec.measure?;
        let Some(standing) = &outcomes.standing else {
            return Some(Step::Judge);
        };
        // Earlier blocks are included, because a cell that skipped a block needs that trial once a claim compares it
        // with a cell that ran it.
        let blocks = Plan::blocks(experiment).take(*standing.wanted.values().max()? as usize);
        let wanted = blocks
            .flatten()
            .filter(|group| group[0].id.number <= standing.wanted[&group[0].id.cell]);
        batch(open(wanted, &outcomes.complete, outcomes), || {
            Some(standing.time_left)
        })
    }
}

/// The planned trials that are still to be run, or to be repeated because a node failed.
pub fn open_planned_trials(experiment: &Experiment, outcomes: &Outcomes) -> Vec<Group> {
    open(
        planned(experiment),
        &(&outcomes.complete - &outcomes.lost),
        outcomes,
    )
}

fn planned(experiment: &Experiment) -> impl Iterator<Item = Group> {
    Plan::blocks(experiment)
        .take(experiment.spec.trials.get() as usize)
        .flatten()
}

/// The trials of these groups that are not complete, with their loads. A group is left out if one of its cells has no load.
fn open(
    groups: impl Iterator<Item = Group>,
    complete: &BTreeSet<TrialId>,
    outcomes: &Outcomes,
) -> Vec<Group> {
    let open = groups.filter_map(|mut group| {
        group.retain(|trial| !complete.contains(&trial.id));
        for trial in &mut group {
            if let Some(found) = outcomes.loads.get(&trial.id.cell) {
                trial.workload = Some(found.clone()?);
            }
        }
        (!group.is_empty()).then_some(group)
    });
    open.collect()
}

fn batch(groups: Vec<Group>, time_left: impl FnOnce() -> Option<Duration>) -> Option<Step> {
    (!groups.is_empty()).then(|| {
        Step::Trials(Batch {
            groups,
            time_left: time_left(),
        })
    })
}
