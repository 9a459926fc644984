//! Runs independent trials side by side, each on its own local cluster. Unlike twins, they keep their whole budgets.

use std::cell::RefCell;

use clusters::runtime::StopSignals;
use futures_util::future::try_join_all;

use super::RunSession;
use super::live_cluster::Place;
use crate::plan::PlannedTrial;
use crate::run::RunError;
use crate::run::progress::ProgressDisplay;
use crate::trial::{AfterTrial, Trial};

impl RunSession<'_> {
    /// Brings up a cluster for each trial. Returns `false` if the trials must run in turn.
    pub(super) async fn bring_up_lanes(
        &mut self,
        group: &[PlannedTrial],
        progress: &mut ProgressDisplay,
        stop: &mut StopSignals,
    ) -> Result<bool, RunError> {
        if group.len() == 1 || self.experiment.spec.compare.is_some() {
            return Ok(false);
        }
        for (lane, planned) in group.iter().enumerate() {
            self.bring_up(&planned.cell.cluster, Place::Lane(lane), progress, stop)
                .await?;
            // Only a cluster with a hub has a network of its own.
            if self.cluster(Place::Lane(lane)).hub().is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Measures each trial on the cluster with the same index.
    pub(super) async fn lane_trials(
        &mut self,
        group: &[PlannedTrial],
        progress: &mut ProgressDisplay,
    ) -> Result<(), RunError> {
        let (dir, progress) = (self.results()?, RefCell::new(progress));
        let mut programs = Vec::new();
        for (lane, planned) in group.iter().enumerate() {
            programs.push(self.admit(Place::Lane(lane), &planned.cell).await?);
        }
        let rebuilt =
            Vec::from_iter((0..group.len()).map(|lane| self.take_rebuilt(Place::Lane(lane))));
        let trials = group
            .iter()
            .zip(rebuilt)
            .enumerate()
            .map(|(lane, (planned, rebuilt))| {
                let trial =
                    self.trial_on(Place::Lane(lane), planned, &planned.cell, AfterTrial::Down);
                let trial = Trial { rebuilt, ..trial };
                self.last_attempt(&dir, planned, trial, &programs[lane], None, &progress)
            });
        // Syncing a trial's files blocks the thread, and would delay the faults of the others.
        for (attempt, ended) in try_join_all(trials).await? {
            attempt.files.finish(attempt.validity, ended)?;
        }
        Ok(())
    }
}
