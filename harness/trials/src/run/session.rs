//! The state of a run while its trials run: the clusters, the directory of results, the name.

mod executor;
mod lanes;
mod live_cluster;
mod start;
mod time_left;
mod twins;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use clusters::runtime::StopSignals;
use clusters::{ClusterError, NodeError, Rebuilt};
use experiment::{Cell, Experiment};
use nix::fcntl::Flock;
use results::{
    Environment, InvalidCause, PhaseSpan, RunDir, StoppingRule, TrialSetup, TrialWriter, Validity,
};
use vocab::ids::{CellId, NodeName};
use vocab::time::Wall;

use self::live_cluster::{LiveCluster, Place};
use super::builds::{self, Checksums, MeasuredBuilds};
use super::execute::{CustomRun, RunRequest};
use super::lock::lock_run;
use super::progress::ProgressDisplay;
use super::reserved_name::ReservedName;
use super::{RunError, cell_settings, environment};
use crate::plan::PlannedTrial;
use crate::preflight::Versions;
use crate::sudo::Handover;
use crate::trial::{self, AfterTrial, Attempt, Trial, TrialError, TrialUpdate};

/// The clusters and the files of a run.
pub(super) struct RunSession<'a> {
    options: &'a RunRequest,
    experiment: &'a Experiment,
    custom: Option<CustomRun<'a>>,
    /// The directory for the results.
    path: &'a Path,
    /// The name of the run, which tags its cluster, and then those of its further clusters.
    names: Vec<ReservedName>,
    /// The cluster, and those that run beside it. There is an entry for each name.
    clusters: Vec<Option<LiveCluster>>,
    pub(super) dir: Option<RunDir>,
    lock: Option<Flock<File>>,
    /// The versions of the targets' programs.
    programs: Versions,
    builds: MeasuredBuilds,
    /// Cells that are skipped, and why.
    impossible: BTreeMap<CellId, String>,
    /// Whether the machines were checked for other load.
    looked: bool,
    /// Whether this machine turned out to give no CPU budgets, without which there are no twins.
    lacks_budgets: bool,
    /// The devices of nodes that may be formatted.
    format: BTreeSet<(NodeName, PathBuf)>,
}

impl<'a> RunSession<'a> {
    pub(super) fn new(
        options: &'a RunRequest,
        experiment: &'a Experiment,
        path: &'a Path,
        name: ReservedName,
        format: BTreeSet<(NodeName, PathBuf)>,
        custom: Option<CustomRun<'a>>,
    ) -> RunSession<'a> {
        RunSession {
            options,
            experiment,
            custom,
            path,
            names: vec![name],
            clusters: vec![None],
            dir: None,
            lock: None,
            programs: Versions::default(),
            builds: MeasuredBuilds::default(),
            impossible: BTreeMap::new(),
            looked: false,
            lacks_budgets: false,
            format,
        }
    }

    /// Describes the running cluster.
    fn environment(&self) -> Result<Environment, RunError> {
        environment::describe(
            self.names[0].run(),
            self.experiment,
            &self.options.program,
            self.cluster(Place::MAIN),
            &self.programs,
        )
    }

    /// The directory of the run, which is made when its first cluster is up.
    fn results(&mut self) -> Result<RunDir, RunError> {
        if let Some(dir) = &self.dir {
            return Ok(dir.clone());
        }
        // This is done now as well as at the end, so that a run that is killed does not leave `runs` to root.
        let _handover = Handover::of_new(self.path);
        let dir = RunDir::create(self.path, &self.experiment.resolved(), &self.environment()?)?;
        self.dir = Some(dir.clone());
        self.lock = Some(lock_run(self.path)?);
        Ok(dir)
    }

    /// Returns the checksums of the programs that a cell is about to start, unless they are another build than before.
    async fn admit(&mut self, place: Place, cell: &Cell) -> Result<Checksums, RunError> {
        let checksums = self.checksums(place, cell).await?;
        self.builds.admit(&checksums)?;
        Ok(checksums)
    }

    async fn checksums(&self, place: Place, cell: &Cell) -> Result<Checksums, RunError> {
        if self.impossible.contains_key(&cell.id) {
            return Ok(Checksums::new());
        }
        match builds::of_members(self.cluster(place), cell).await {
            // The trial cannot start without this node, and is repeated with another agent.
            Err(NodeError::Lost { .. }) => Ok(Checksums::new()),
            checksums => Ok(checksums.map_err(ClusterError::from)?),
        }
    }

    /// Measures `cell`, which is the planned one with the load that a search found.
    async fn trial(
        &mut self,
        dir: &RunDir,
        planned: &PlannedTrial,
        cell: &Cell,
        stopping: Option<StoppingRule>,
        afterwards: AfterTrial,
        progress: &mut ProgressDisplay,
    ) -> Result<(), RunError> {
        progress.watch_steal(dir.environment());
        let programs = self.admit(Place::MAIN, cell).await?;
        let trial = Trial {
            rebuilt: self.take_rebuilt(Place::MAIN),
            ..self.trial_on(Place::MAIN, planned, cell, afterwards)
        };
        let (attempt, ended) = self
            .last_attempt(
                dir,
                planned,
                trial,
                &programs,
                stopping,
                &RefCell::new(progress),
            )
            .await?;
        Ok(attempt.files.finish(attempt.validity, ended)?)
    }

    /// Attempts a trial until it need not be repeated. Returns the last attempt and the time of its end.
    async fn last_attempt(
        &self,
        dir: &RunDir,
        planned: &PlannedTrial,
        mut trial: Trial<'_>,
        programs: &Checksums,
        stopping: Option<StoppingRule>,
        progress: &RefCell<&mut ProgressDisplay>,
    ) -> Result<(Attempt, Wall), RunError> {
        let mut files = self.begin(dir, planned, stopping)?;
        let attempt = if let Some(obstacle) = self.impossible.get(&planned.id.cell) {
            let reason = format!("not possible here: {obstacle}");
            Attempt {
                files,
                validity: Validity::invalid(InvalidCause::Impossible, reason),
                reason_to_repeat: None,
            }
        } else {
            loop {
                let attempt = measure(&trial, programs, files, &mut |live| {
                    progress.borrow_mut().live(&live);
                })
                .await?;
                trial.rebuilt.clear();
                match attempt.reason_to_repeat {
                    Some(reason) => {
                        files = again(attempt.files, planned, reason, &mut progress.borrow_mut())?;
                    }
                    None => break attempt,
                }
            }
        };
        progress.borrow_mut().trials_done(&[(planned, &attempt)]);
        Ok((attempt, Wall::now()))
    }

    /// Makes the files of a trial.
    fn begin(
        &self,
        dir: &RunDir,
        planned: &PlannedTrial,
        stopping: Option<StoppingRule>,
    ) -> Result<TrialWriter, RunError> {
        let experiment = self.experiment;
        let cell_index = experiment
            .cells
            .iter()
            .position(|cell| cell.id == planned.id.cell)
            // Control trials come after those of all cells.
            .unwrap_or(experiment.cells.len());
        let setup = TrialSetup {
            id: planned.id.clone(),
            cell_index: cell_index as u32,
            target: planned.cell.target.target().name().to_owned(),
            parameters: planned.cell.parameters(),
            seed: planned.seed,
            phases: PhaseSpan::in_turn(planned.cell.phases.list()),
            stopping,
            design: stopping.map(|_| planned.cell.design()),
        };
        let files = dir.trial(setup, Wall::now())?;
        // A trial that `measure` adds may have other phases than its cell.
        let is_planned = planned.id.number <= experiment.spec.trials.get();
        if let Some(of_cell) = files.dir().parent().filter(|_| is_planned) {
            cell_settings::write(of_cell, experiment, &planned.cell)?;
        }
        Ok(files)
    }

    fn trial_on<'t>(
        &'t self,
        place: Place,
        planned: &PlannedTrial,
        cell: &'t Cell,
        afterwards: AfterTrial,
    ) -> Trial<'t> {
        Trial {
            cluster: self.cluster(place),
            cell,
            seed: planned.seed,
            rebuilt: Vec::new(),
            start_line: None,
            afterwards,
        }
    }

    fn take_rebuilt(&mut self, place: Place) -> Vec<(NodeName, Rebuilt)> {
        let up = self.clusters[place.index()].as_mut();
        up.map(|up| std::mem::take(&mut up.rebuilt))
            .unwrap_or_default()
    }
}

async fn measure(
    trial: &Trial<'_>,
    programs: &Checksums,
    mut files: TrialWriter,
    live: &mut dyn FnMut(TrialUpdate<'_>),
) -> Result<Attempt, RunError> {
    files.programs(programs.clone());
    files.fault_phases(trial.cell.faults.iter().map(|fault| fault.during));
    match trial::run(trial, files, live).await {
        Ok(finished) => Ok(finished),
        Err(TrialError::Results(error)) => Err(error.into()),
        Err(other) => unreachable!("every other error makes the trial invalid: {other}"),
    }
}

/// Abandons an attempt, and returns the files of the next one.
fn again(
    files: TrialWriter,
    planned: &PlannedTrial,
    reason: String,
    progress: &mut ProgressDisplay,
) -> Result<TrialWriter, RunError> {
    progress.again(planned, files.record().attempts() + 1, &reason);
    Ok(files.again(reason)?)
}

async fn unless_stopped(
    stop: &mut StopSignals,
    work: impl Future<Output = Result<(), RunError>>,
) -> Result<(), RunError> {
    tokio::select! {
        biased;
        () = stop.stopped() => Err(RunError::Interrupted { dir: None }),
        done = work => done,
    }
}
