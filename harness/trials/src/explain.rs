//! Explains every system of an experiment: brings its cluster up, measures it, and writes the results.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clusters::runtime::StopSignals;
use clusters::{Cluster, ClusterError, Settings, SetupStep};
use experiment::{Cell, Experiment, System};
use results::explain::{Component, Explanation, Suspicion};
use results::stats::CellAnalysis;
use results::{OpKind, ResultsError, replace_file};
use targets::WriteGuarantee;
use vocab::terminal::{self, print_error};
use vocab::time::Wall;
use vocab::units::Span;

use crate::preflight::{Preflight, layer_for};
use crate::run::{ReservedName, RunError, format_guard};
use crate::sudo::Handover;
use crate::trial::{Inquiry, delay_of};

/// The time for up to three members. With the cluster and the report, that makes two minutes.
const BASE_TIME_LIMIT: Duration = Duration::from_secs(110);

/// The time for each further member.
const TIME_PER_MEMBER: Duration = Duration::from_secs(90);

/// The input of `depbench explain`.
pub struct ExplainRequest {
    /// The experiment, which provides the targets and clusters.
    pub experiment: Experiment,
    /// The cells of a run of that experiment, whose causes are to be tested.
    pub measured: Vec<CellAnalysis>,
    /// The directory for the results. The default is a new one under `runs`.
    pub out: Option<PathBuf>,
    /// The delay to inject. By default it is derived from the latency.
    pub delay: Option<Span>,
    /// The time limit for each system. By default it is derived from the number of members.
    pub within: Option<Span>,
    /// Devices that the user has confirmed to be formatted.
    pub format: BTreeSet<String>,
}

impl ExplainRequest {
    /// Prints and writes each explanation as soon as it is ready. Returns all of them, and the path of their page.
    ///
    /// # Errors
    /// See [`RunError`]. In any case the cluster is down again.
    pub async fn execute(&self) -> Result<(Vec<Explanation>, PathBuf), RunError> {
        let format = format_guard::check(&self.experiment, &self.format)?;
        let name = ReservedName::reserve(self.experiment.spec.name.as_str(), Wall::now())
            .map_err(RunError::system("cannot reserve a name for the run"))?;
        let dir = self.out.clone().unwrap_or_else(|| name.dir());
        let _handover = Handover::of_new(&dir);
        let path = dir.clone();
        std::fs::create_dir_all(&dir).map_err(|source| ResultsError::Write { path, source })?;
        let mut stop = StopSignals::catch().map_err(RunError::system("cannot catch signals"))?;
        let (mut all, mut page) = (Vec::new(), PathBuf::new());
        for system in self.experiment.systems() {
            let logs = dir.join("logs").join((all.len() + 1).to_string());
            let path = logs.clone();
            std::fs::create_dir_all(&logs)
                .map_err(|source| ResultsError::Write { path, source })?;
            let settings = Settings {
                layer: layer_for([&with_delay(&system, Some(Component::Flush))].into_iter()),
                format: format.clone(),
                commands: vec![system.cell.commands()],
                ..Settings::new(name.run().clone())?
            };
            let tell = |step: SetupStep| {
                step.line()
                    .iter()
                    .for_each(|line| print_error(&format!("{line}\n")));
            };
            let cluster = match Cluster::up_unless(
                &system.cell.cluster,
                settings,
                tell,
                stop.stopped(),
            )
            .await
            {
                Err(ClusterError::Interrupted) => return Err(RunError::Interrupted { dir: None }),
                cluster => cluster?,
            };
            let outcome = tokio::select! {
                found = self.explain(&cluster, &system, &logs) => found.map_err(RunError::from),
                () = stop.stopped() => Err(RunError::Interrupted { dir: None }),
            };
            cluster.down().await?;
            let found = outcome?;
            let printed = terminal::print(&format!("\n{}\n", found.text()));
            all.push(found);
            page = write(&dir, &all)?;
            printed.map_err(RunError::Output)?;
        }
        Ok((all, page))
    }

    /// Returns a suspicion for each cause that the run has named for a cell, or one without a cause if the fault hurt
    /// for an unknown reason.
    fn suspicions(&self, cell: &Cell) -> Vec<Suspicion> {
        let measured = self.measured.iter().find(|analysis| analysis.id == cell.id);
        let Some(found) = measured.and_then(CellAnalysis::diagnosis) else {
            return Vec::new();
        };
        let kinds = || cell.faults.iter().map(|fault| &fault.kind);
        let components = if kinds().all(faults::FaultType::is_network_related) {
            vec![Component::Answer, Component::Link]
        } else if kinds().all(|kind| kind.name().starts_with("disk.")) {
            vec![Component::Flush]
        } else {
            Component::ALL.to_vec()
        };
        let causes = found.causes.iter().map(|cause| Some(cause.name));
        let suspicion = |cause| Suspicion {
            cell: cell.id.clone(),
            cause,
            slow: found.example.diagnosis.slow.clone(),
            components: components.clone(),
        };
        causes
            .chain((found.hurt && found.causes.is_empty()).then_some(None))
            .map(suspicion)
            .collect()
    }

    async fn explain(
        &self,
        cluster: &Cluster,
        system: &System<'_>,
        logs: &Path,
    ) -> Result<Explanation, ClusterError> {
        let target = system.cell.target.target();
        let members = target.members(system.cell.servers());
        let mut plain = Preflight::of(cluster, [&with_delay(system, None)].into_iter()).await?;
        let mut found = Explanation {
            system: system.name.clone(),
            version: plain.versions.into_values().next(),
            durability: target.guarantee().to_string(),
            promised_flushes: match target.guarantee() {
                WriteGuarantee::Fsync => members / 2 + 1,
                WriteGuarantee::FsyncOne => 1,
                WriteGuarantee::Memory | WriteGuarantee::Unknown => 0,
            },
            suspicions: system
                .cells
                .iter()
                .flat_map(|cell| self.suspicions(cell))
                .collect(),
            failure: plain.obstacles.pop_first(),
            ..Explanation::default()
        };
        if !target.driver().capabilities().paces_requests {
            found.failure = Some("only depbench's own clients report often enough, and this target has no `driver` for them".to_owned());
        }
        if found.failure.is_some() {
            return Ok(found);
        }
        let mut obstacles = BTreeMap::new();
        for component in Component::ALL {
            let obstacle =
                Preflight::of_faults(cluster, &with_delay(system, Some(component))).await?;
            obstacles.extend(obstacle.map(|reason| (component, reason)));
        }
        let inquiry = Inquiry {
            cluster,
            cell: system.cell,
            operations: if system
                .cells
                .iter()
                .any(|cell| cell.workload.kinds() != [OpKind::Write])
            {
                &[OpKind::Write, OpKind::Read]
            } else {
                &[OpKind::Write]
            },
            obstacles,
            delay: self.delay,
            within: self.within.map_or(
                BASE_TIME_LIMIT + TIME_PER_MEMBER * members.saturating_sub(3) as u32,
                Span::duration,
            ),
            seed: self.experiment.spec.seed,
            logs,
        };
        inquiry
            .run(&mut found, &|doing| {
                print_error(&format!("{}: {doing} …\n", system.name));
            })
            .await;
        Ok(found)
    }
}

/// Returns the cell for the preflight checks, whose result does not depend on the length of the delay.
fn with_delay(system: &System<'_>, component: Option<Component>) -> Cell {
    let mut cell = system.cell.clone();
    cell.workload.command = None;
    cell.faults = Vec::from_iter(component.map(|component| delay_of(component, Span::millis(40))));
    cell
}

fn write(dir: &Path, all: &[Explanation]) -> Result<PathBuf, RunError> {
    let page = plots::write_explanations(dir, all)?;
    let systems = all.iter().map(|found| {
        let mut system = serde_json::json!(found);
        system["durability_check"] = serde_json::json!(found.check_durability());
        let tested = |suspicion: &Suspicion| {
            let result = suspicion.test(found).0;
            serde_json::json!({"cell": suspicion.cell, "cause": suspicion.cause, "result": result})
        };
        system["suspicions"] = found.suspicions.iter().map(tested).collect();
        system
    });
    let file = serde_json::json!({"format": 1, "systems": Vec::from_iter(systems)});
    replace_file(
        &dir.join("explanation.json"),
        format!("{file:#}\n").as_bytes(),
    )?;
    Ok(page)
}
