//! The state of a run while its trials run: the cluster, the directory of results, the name.

mod searches;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use nix::fcntl::Flock;
use results::{Environment, PhaseSpan, RunDir, TrialSetup, Validity};
use vocab::ids::{CellId, NodeName};
use vocab::time::Wall;

use super::control_server::ControlServer;
use super::execute::{RunRequest, RunSource};
use super::lock::lock_run;
use super::progress::ProgressDisplay;
use super::reserved_name::ReservedName;
use super::{RunError, background_load, cell_settings, environment};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::{Cluster, ClusterError, Rebuilt, Settings};
use crate::experiment::{Cell, Experiment};
use crate::plan::{Plan, PlannedTrial};
use crate::preflight::{Preflight, Versions, layer_for};
use crate::runtime::StopSignals;
use crate::trial::{self, AfterTrial, Trial, TrialError};

/// The cluster and the files of a run.
pub(super) struct RunSession<'a> {
    options: &'a RunRequest,
    experiment: &'a Experiment,
    /// The directory for the results.
    path: &'a Path,
    name: ReservedName,
    /// Serves requests of other processes for the cluster. Declared before it, so that it is dropped first.
    control: Option<ControlServer>,
    cluster: Option<(ClusterSpec, Cluster)>,
    pub(super) dir: Option<RunDir>,
    lock: Option<Flock<File>>,
    /// Nodes that were rebuilt since the last trial.
    rebuilt: Vec<(NodeName, Rebuilt)>,
    /// The versions of the targets' programs.
    programs: Versions,
    /// Cells that are skipped, and why.
    impossible: BTreeMap<CellId, String>,
    /// Whether the machines were checked for other load.
    looked: bool,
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
    ) -> RunSession<'a> {
        RunSession {
            options,
            experiment,
            path,
            name,
            control: None,
            cluster: None,
            dir: None,
            lock: None,
            rebuilt: Vec::new(),
            programs: Versions::default(),
            impossible: BTreeMap::new(),
            looked: false,
            format,
        }
    }

    pub(super) async fn trials(
        &mut self,
        progress: &mut ProgressDisplay,
        stop: &mut StopSignals,
    ) -> Result<(), RunError> {
        let (options, experiment) = (self.options, self.experiment);
        let plan = Plan::of(experiment);
        let mut complete = Vec::new();
        if let RunSource::Resume(dir) = &options.source {
            let dir = RunDir::open(dir)?;
            self.lock = Some(lock_run(dir.path())?);
            complete = dir.completed_trials()?;
            cell_settings::check(&dir, &complete, experiment)?;
            progress.resumed(dir.path());
            self.dir = Some(dir);
        }
        let is_open =
            |trial: &&PlannedTrial| !complete.iter().any(|record| record.setup.id == trial.id);
        let mut open: Vec<&PlannedTrial> = plan.trials.iter().filter(is_open).collect();
        progress.plan(plan.trials.len(), &open);
        let cells = self.search_all(&plan, progress, stop).await?;
        open.retain(|planned| cells.contains_key(&planned.id.cell));
        for (position, planned) in open.iter().enumerate() {
            // Stops by itself at a safe point: a half made cluster cannot be taken down.
            if self.cluster.is_none() || !self.impossible.contains_key(&planned.id.cell) {
                self.bring_up(&planned.cell.cluster, progress, stop).await?;
            }
            let measured = open[position..]
                .iter()
                .filter(|one| !self.impossible.contains_key(&one.id.cell));
            let measured = Vec::from_iter(measured.copied());
            let last = position + 1 == open.len();
            let afterwards = if last {
                options.afterwards
            } else {
                AfterTrial::Down
            };
            let dir = self.results()?;
            progress.trial(planned, &measured);
            let trial = self.trial(
                &dir,
                planned,
                &cells[&planned.id.cell],
                afterwards,
                progress,
            );
            unless_stopped(stop, trial).await?;
        }
        if let (AfterTrial::Keep, Some((_, cluster))) = (options.afterwards, &self.cluster) {
            progress.kept(cluster);
            stop.stopped().await;
        }
        Ok(())
    }

    /// Makes sure that a cluster of this kind is up, every node of it alive.
    async fn bring_up(
        &mut self,
        spec: &ClusterSpec,
        progress: &mut ProgressDisplay,
        stop: &mut StopSignals,
    ) -> Result<(), RunError> {
        let (options, experiment) = (self.options, self.experiment);
        if self.cluster.as_ref().is_some_and(|(up, _)| up != spec) {
            self.down().await?;
        }
        if let Some((_, cluster)) = &mut self.cluster {
            let lost = cluster.nodes().filter(|node| node.lost().is_some());
            let lost: Vec<_> = lost.map(|node| node.name().clone()).collect();
            for node in &lost {
                progress.doing(&format!("rebuilding node {node}"));
                match cluster.rebuild(node, stop.stopped()).await? {
                    Rebuilt::GivenUp => return Err(RunError::Interrupted { dir: None }),
                    rebuilt => {
                        progress.rebuilt(node, rebuilt);
                        self.rebuilt.push((node.clone(), rebuilt));
                    }
                }
            }
            if !lost.is_empty() {
                self.listen().await;
            }
            return Ok(());
        }
        // Only the first time: later the run itself would be the load.
        let first = !std::mem::replace(&mut self.looked, true);
        if first && matches!(spec, ClusterSpec::Local(_)) {
            progress.disturbed(background_load::here().await);
        }
        let cells = || experiment.cells.iter().filter(|cell| cell.cluster == *spec);
        let settings = Settings {
            program: options.program.clone(),
            layer: layer_for(cells()),
            format: self.format.clone(),
            ..Settings::new(self.name.run().clone())?
        };
        let tell = |step| progress.step(&step);
        let cluster = match Cluster::up_unless(spec, settings, tell, stop.stopped()).await {
            Err(ClusterError::Interrupted) => return Err(RunError::Interrupted { dir: None }),
            cluster => cluster?,
        };
        let (_, cluster) = self.cluster.insert((spec.clone(), cluster));
        let preflight = Preflight::of(cluster, cells())
            .await
            .map_err(ClusterError::from)?;
        if !preflight.obstacles.is_empty() && !experiment.spec.skip_impossible {
            return Err(RunError::Impossible(preflight.obstacles));
        }
        if first && matches!(spec, ClusterSpec::Ssh(_)) {
            progress.disturbed(background_load::on_machines(cluster).await);
        }
        self.impossible.extend(preflight.impossible);
        self.programs.extend(preflight.programs);
        if let Some(dir) = &mut self.dir {
            let versions = environment::versions(experiment, &self.programs);
            let others = environment::add_versions(dir, versions)?;
            if matches!(options.source, RunSource::Resume(_)) {
                others.iter().for_each(|other| progress.warn(other));
            }
        }
        self.listen().await;
        progress.cluster_is_up();
        Ok(())
    }

    /// Starts to serve requests of other processes for the present nodes. If that fails, the run continues without.
    async fn listen(&mut self) {
        if let Some(before) = self.control.take() {
            before.end().await;
        }
        if let Some((_, cluster)) = &self.cluster {
            self.control = ControlServer::listen(self.name.run(), cluster.injection_sites()).ok();
        }
    }

    /// Of the cluster that is up.
    fn environment(&self) -> Result<Environment, RunError> {
        let (_, cluster) = self.cluster.as_ref().expect("brought up before");
        environment::describe(
            self.name.run(),
            self.experiment,
            &self.options.program,
            cluster,
            &self.programs,
        )
    }

    /// The directory of the run, which is made when its first cluster is up.
    fn results(&mut self) -> Result<RunDir, RunError> {
        if let Some(dir) = &self.dir {
            return Ok(dir.clone());
        }
        let dir = RunDir::create(self.path, &self.experiment.resolved(), &self.environment()?)?;
        self.dir = Some(dir.clone());
        self.lock = Some(lock_run(self.path)?);
        Ok(dir)
    }

    /// Measures `cell`, which is the planned one with the load that a search found.
    async fn trial(
        &mut self,
        dir: &RunDir,
        planned: &PlannedTrial,
        cell: &Cell,
        afterwards: AfterTrial,
        progress: &mut ProgressDisplay,
    ) -> Result<(), RunError> {
        let experiment = self.experiment;
        let (_, cluster) = self.cluster.as_ref().expect("brought up before the trial");
        let cell_index = experiment
            .cells
            .iter()
            .position(|cell| cell.id == planned.id.cell)
            .unwrap_or_default();
        let setup = TrialSetup {
            id: planned.id.clone(),
            cell_index: cell_index as u32,
            target: planned.cell.target.target().name().to_owned(),
            parameters: planned.cell.parameters(),
            seed: planned.seed,
            phases: PhaseSpan::in_turn(planned.cell.phases.list()),
            stopping: experiment.spec.measure,
        };
        let files = dir.trial(setup, Wall::now())?;
        if let Some(of_cell) = files.dir().parent() {
            cell_settings::write(of_cell, experiment, &planned.cell)?;
        }
        if let Some(obstacle) = self.impossible.get(&planned.id.cell) {
            let validity = Validity::Invalid {
                reason: format!("not possible here: {obstacle}"),
            };
            progress.trial_done(planned, &validity);
            return Ok(files.finish(validity, Wall::now())?);
        }
        let trial = Trial {
            cluster,
            cell,
            seed: planned.seed,
            rebuilt: std::mem::take(&mut self.rebuilt),
            afterwards,
        };
        let (files, validity) =
            match trial::run(&trial, files, &mut |live| progress.live(&live)).await {
                Ok(finished) => finished,
                Err(TrialError::Results(error)) => return Err(error.into()),
                Err(other) => unreachable!("every other error makes the trial invalid: {other}"),
            };
        progress.trial_done(planned, &validity);
        Ok(files.finish(validity, Wall::now())?)
    }

    /// Takes the cluster down. The error names what could not be undone.
    pub(super) async fn down(&mut self) -> Result<(), RunError> {
        self.control = None;
        match self.cluster.take() {
            Some((_, cluster)) => Ok(cluster.down().await?),
            None => Ok(()),
        }
    }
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
