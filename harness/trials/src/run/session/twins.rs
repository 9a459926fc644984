//! Runs the reference and the candidate of a comparison at the same time, on two clusters that share the machine.
//!
//! The speed of a shared machine swings by a tenth and more from one second to the next. Twins see the same swings,
//! which largely cancel out in their ratio.

use std::cell::RefCell;

use clusters::fit_as_twins;
use clusters::runtime::StopSignals;
use experiment::Cell;
use results::{RunDir, TrialDir, TrialWriter};
use vocab::time::Wall;

use super::RunSession;
use super::live_cluster::Place;
use crate::engine::Group;
use crate::plan::PlannedTrial;
use crate::run::RunError;
use crate::run::builds::Checksums;
use crate::run::progress::ProgressDisplay;
use crate::trial::{AfterTrial, Attempt, StartLine, TrialUpdate};

impl RunSession<'_> {
    /// Returns whether the cells of a group are to run side by side, as far as is known.
    pub(super) fn may_be_twins(&self, group: &[PlannedTrial]) -> bool {
        let ([first, second], Some(compare)) = (group, &self.experiment.spec.compare) else {
            return false;
        };
        compare.twins
            && !self.lacks_budgets
            && fit_as_twins([&first.cell.cluster, &second.cell.cluster])
    }

    /// Returns the trials that add to the run's duration. Of a pair of twins, only the first counts.
    pub(super) fn in_turn<'g>(
        &self,
        groups: &'g [Group],
    ) -> impl Iterator<Item = &'g PlannedTrial> {
        let counted = groups.iter().flat_map(|group| {
            if self.may_be_twins(group) {
                &group[..1]
            } else {
                &group[..]
            }
        });
        counted.filter(|trial| !self.impossible.contains_key(&trial.id.cell))
    }

    /// Brings up the clusters for a pair of trials, and returns the trials in the order of the clusters. Returns `None`
    /// if the two must run in turn.
    pub(super) async fn bring_up_twins<'t>(
        &mut self,
        group: &'t [PlannedTrial],
        progress: &mut ProgressDisplay,
        stop: &mut StopSignals,
    ) -> Result<Option<[&'t PlannedTrial; 2]>, RunError> {
        if !self.may_be_twins(group) {
            return Ok(None);
        }
        // Identical clusters are assigned by the plan's random order. Different clusters stay with their side.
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
        let is_possible = |trial: &&PlannedTrial| !self.impossible.contains_key(&trial.id.cell);
        Ok(pair.iter().all(is_possible).then_some(pair))
    }

    /// Measures both trials, each on the cluster with the same index.
    pub(super) async fn twin_trials(
        &mut self,
        dir: &RunDir,
        pair: [(&PlannedTrial, &Cell); 2],
        afterwards: AfterTrial,
        progress: &mut ProgressDisplay,
    ) -> Result<(), RunError> {
        let programs = [
            self.admit(Place::Twin(0), pair[0].1).await?,
            self.admit(Place::Twin(1), pair[1].1).await?,
        ];
        let begin = |(planned, _)| self.begin(dir, planned, self.experiment.spec.measure);
        let mut files = pair.into_iter().map(begin).collect::<Result<_, _>>()?;
        let ended = loop {
            let ended = self
                .twin_attempts(pair, &programs, files, afterwards, progress)
                .await?;
            let broken = ended
                .iter()
                .find_map(|attempt| attempt.reason_to_repeat.clone());
            // Both trials are retried, because only trials that ran side by side form a pair. The retry must not hide
            // another problem on the other side, such as a crash.
            let may_repeat =
                |attempt: &Attempt| attempt.reason_to_repeat.is_some() || attempt.is_sound();
            let Some(broken) = broken.filter(|_| ended.iter().all(may_repeat)) else {
                break ended;
            };
            files = Vec::new();
            for ((planned, _), attempt) in pair.into_iter().zip(ended) {
                let reason = attempt
                    .reason_to_repeat
                    .unwrap_or_else(|| format!("in its twin cluster, {broken}"));
                files.push(super::again(attempt.files, planned, reason, progress)?);
            }
        };
        progress.trials_done(&[0, 1].map(|index| (pair[index].0, &ended[index])));
        let dirs = [0, 1].map(|index| ended[index].files.dir().to_owned());
        for attempt in ended {
            attempt.files.finish(attempt.validity, Wall::now())?;
        }
        Ok(TrialDir::join_twins([&dirs[0], &dirs[1]])?)
    }

    /// Runs one attempt of both trials.
    async fn twin_attempts(
        &mut self,
        pair: [(&PlannedTrial, &Cell); 2],
        programs: &[Checksums; 2],
        files: Vec<TrialWriter>,
        afterwards: AfterTrial,
        progress: &mut ProgressDisplay,
    ) -> Result<Vec<Attempt>, RunError> {
        let mut rebuilt = [0, 1].map(|index| self.take_rebuilt(Place::Twin(index)));
        let shown = &RefCell::new(progress);
        let sides = files.into_iter().zip(StartLine::pair()).enumerate();
        let sides = sides.map(|(index, (files, line))| {
            let (planned, cell) = pair[index];
            let mut trial = self.trial_on(Place::Twin(index), planned, cell, afterwards);
            (trial.rebuilt, trial.start_line) = (std::mem::take(&mut rebuilt[index]), Some(line));
            async move {
                // The lines of two trials in one display could not be told apart.
                let mut live = |update: TrialUpdate<'_>| {
                    if cell.is_candidate() {
                        shown.borrow_mut().live(&update);
                    }
                };
                super::measure(&trial, &programs[index], files, &mut live).await
            }
        });
        let ended = futures_util::future::join_all(sides).await;
        ended.into_iter().collect()
    }
}
