//! The reference and the candidate of a comparison at the same time, on two clusters that share the machine.
//!
//! The speed of a shared machine swings by a tenth and more from one second to the next. Twins see the same swings, so their
//! ratio hardly has any.

use std::cell::RefCell;

use results::{RunDir, TrialDir, TrialWriter, Validity};
use vocab::time::Wall;

use super::RunSession;
use super::clusters::Place;
use crate::cluster::fit_as_twins;
use crate::experiment::Cell;
use crate::plan::PlannedTrial;
use crate::run::RunError;
use crate::run::progress::ProgressDisplay;
use crate::runtime::StopSignals;
use crate::trial::{AfterTrial, StartLine, TrialUpdate};

impl RunSession<'_> {
    /// Whether the cells of a group are to run side by side, as far as is known.
    pub(super) fn may_be_twins(&self, group: &[PlannedTrial]) -> bool {
        let ([one, other], Some(compare)) = (group, &self.experiment.spec.compare) else {
            return false;
        };
        compare.twins
            && !self.lacks_budgets
            && fit_as_twins([&one.cell.cluster, &other.cell.cluster])
    }

    /// Brings up the clusters for a pair of trials, and returns the trials in the order of these; `None` if the two must run
    /// in turn.
    pub(super) async fn bring_up_twins<'t>(
        &mut self,
        group: &'t [PlannedTrial],
        progress: &mut ProgressDisplay,
        stop: &mut StopSignals,
    ) -> Result<Option<[&'t PlannedTrial; 2]>, RunError> {
        if !self.may_be_twins(group) {
            return Ok(None);
        }
        // The plan has tossed a coin for their order, and that deals out equal clusters. Others stay with their side.
        let mut pair = [&group[0], &group[1]];
        if pair[0].cell.cluster != pair[1].cell.cluster {
            pair.sort_by_key(|planned| planned.cell.is_candidate());
        }
        for (index, planned) in pair.iter().enumerate() {
            let place = Place::Twin(index);
            self.bring_up(&planned.cell.cluster, place, progress, stop)
                .await?;
            let nodes = self.cluster(place).environment();
            let mut servers = nodes.iter().filter(|node| node.purpose == "server");
            if servers.any(|node| node.budget.is_none()) {
                self.lacks_budgets = true;
                progress.warn(
                    "without CPU budgets, which need root, the two sides run one after the other and need more trials",
                );
                return Ok(None);
            }
        }
        let is_possible = |one: &&PlannedTrial| !self.impossible.contains_key(&one.id.cell);
        Ok(pair.iter().all(is_possible).then_some(pair))
    }

    /// Measures both, each on the cluster of its place in the pair.
    pub(super) async fn twin_trials(
        &mut self,
        dir: &RunDir,
        pair: [(&PlannedTrial, &Cell); 2],
        afterwards: AfterTrial,
        progress: &mut ProgressDisplay,
    ) -> Result<(), RunError> {
        let rebuilt = [0, 1].map(|index| self.take_rebuilt(Place::Twin(index)));
        let (session, progress) = (&*self, RefCell::new(progress));
        let shown = &progress;
        let sides = pair.into_iter().zip(rebuilt).zip(StartLine::pair());
        let sides =
            sides
                .enumerate()
                .map(|(index, (((planned, cell), rebuilt), line))| async move {
                    let files = session.begin(dir, planned, session.experiment.spec.measure)?;
                    let mut trial = session.trial_on(Place::Twin(index), planned, cell, afterwards);
                    (trial.rebuilt, trial.start_line) = (rebuilt, Some(line));
                    // The lines of two trials in one display could not be told apart.
                    let mut live = |update: TrialUpdate<'_>| {
                        if cell.is_candidate() {
                            shown.borrow_mut().live(&update);
                        }
                    };
                    super::measure(&trial, files, &mut live).await
                });
        let ended = futures_util::future::join_all(sides).await;
        let ended: Vec<(TrialWriter, Validity)> = ended.into_iter().collect::<Result<_, _>>()?;
        let trials = pair.iter().zip(&ended);
        let trials = trials.map(|((planned, _), (_, validity))| (*planned, validity));
        progress.borrow_mut().trials_done(&Vec::from_iter(trials));
        let dirs = [0, 1].map(|index| ended[index].0.dir().to_owned());
        for (files, validity) in ended {
            files.finish(validity, Wall::now())?;
        }
        Ok(TrialDir::join_twins([&dirs[0], &dirs[1]])?)
    }
}
