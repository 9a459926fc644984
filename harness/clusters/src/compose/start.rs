//! Starts the services of a copy in the order of their dependencies, and waits for all of them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;

use futures_util::future::try_join_all;
use targets::{ComposeSpec, MemberCommand};
use tokio::time::{sleep, timeout};
use vocab::terminal::escape_control;

use super::ContainerView;
use super::plan::{self, Planned, Seat};
use super::service::Condition;
use crate::agent::wire::{ExitCause, ProcessGroup, Spawn};
use crate::container::{Mount, cannot};
use crate::secrets::mask;
use crate::{Cluster, ClusterMode, Node, NodeError, Process};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The file's own interval is meant for a system that runs for months, and would delay every trial.
const HEALTH_INTERVAL: Duration = Duration::from_millis(500);
/// Docker's default timeout of a health check.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);
/// Copying the folder of an image takes seconds at most, so this only ends a launcher that hangs.
const FILL_TIMEOUT: Duration = Duration::from_secs(300);
const QUOTED_LINES: usize = 3;

/// Why a copy is not up.
#[derive(Debug, thiserror::Error)]
pub enum StartFailure {
    /// The project cannot run. The text names the cause.
    #[error("{0}")]
    Project(String),
    /// A node was lost.
    #[error(transparent)]
    Node(#[from] NodeError),
}

impl From<String> for StartFailure {
    fn from(reason: String) -> StartFailure {
        StartFailure::Project(reason)
    }
}

/// A private copy of a Compose project, for one trial.
pub struct ProjectCopy {
    pub(super) hub: Node,
    /// The members come first.
    pub(super) services: Vec<Planned>,
    /// The launchers of the services that are not members.
    others: Vec<Process>,
}

#[derive(Clone, PartialEq)]
enum Stage {
    Waiting,
    /// The text says what is missing.
    Started(String),
    Up,
    Completed,
}

fn launcher(node: &Node, service: &Planned) -> Vec<String> {
    let text = |path: &Path| path.to_string_lossy().into_owned();
    vec![
        text(node.program()),
        "container".to_owned(),
        text(&service.dir.0),
        "--".to_owned(),
    ]
}

impl ProjectCopy {
    /// Returns why a cluster cannot run a Compose project.
    pub fn obstacle(mode: ClusterMode) -> Option<&'static str> {
        (mode != ClusterMode::Root).then_some("a Compose project needs a local cluster in the mode `root`; run depbench with sudo, on the machine that has the images")
    }

    /// Checks that a project can be copied, and returns the names and IDs of its images.
    ///
    /// # Errors
    /// Fails if the project or one of its images cannot be read, or if it cannot be isolated.
    pub async fn images(spec: &ComposeSpec) -> Result<String, String> {
        let spec = spec.clone();
        let images = tokio::task::spawn_blocking(move || {
            let project = super::Project::read(Path::new(&spec.file))?;
            let names = BTreeSet::from_iter(
                project
                    .selection(&spec)?
                    .iter()
                    .map(|service| project.image(service)),
            );
            let described = names.iter().map(|name| {
                Ok(format!(
                    "{name} ({:.19})",
                    super::images::Image::named(name)?.id
                ))
            });
            described.collect::<Result<Vec<_>, String>>()
        });
        Ok(images
            .await
            .map_err(cannot("read the project"))??
            .join(", "))
    }

    /// Makes a fresh copy, and changes the members' commands so that they run in their containers. No service starts before
    /// [`ProjectCopy::start`].
    ///
    /// # Errors
    /// Fails if the project or one of its images cannot be read, or if it cannot be isolated.
    pub async fn create(
        cluster: &Cluster,
        spec: &ComposeSpec,
        members: Vec<(&Node, &mut MemberCommand)>,
    ) -> Result<ProjectCopy, StartFailure> {
        if let Some(obstacle) = ProjectCopy::obstacle(cluster.mode()) {
            return Err(obstacle.to_owned().into());
        }
        let hub = cluster.hub().expect("this mode has a hub").clone();
        hub.end_leftovers(Duration::ZERO).await?;
        hub.wipe().await?;
        let seats = Vec::from_iter(members.iter().map(|(node, command)| Seat {
            address: node.address(),
            disk: node.data(),
            variables: command.env.keys().cloned().collect(),
        }));
        let (spec, dir) = (spec.clone(), hub.data());
        // The leases of the agents must be renewed meanwhile.
        let services = tokio::task::spawn_blocking(move || plan::write(&spec, &seats, &dir));
        let services = services.await.map_err(cannot("copy the project"))??;
        for client in cluster.clients() {
            super::client_hosts::publish(client, &services)
                .map_err(cannot("give the clients the names of the services"))?;
        }
        fill_volumes(&hub, &services).await?;
        let mut others = Vec::new();
        for service in &services[members.len()..] {
            let name = format!("service-{}", service.name);
            others.push(
                hub.spawn(Spawn::new(
                    name,
                    launcher(&hub, service),
                    ProcessGroup::Server,
                ))
                .await?,
            );
        }
        for ((node, command), service) in members.into_iter().zip(&services) {
            for argv in command.programs_mut().filter(|argv| !argv.is_empty()) {
                argv.splice(..0, launcher(node, service));
            }
            command.argv = launcher(node, service);
            // No certificate has the address of a node.
            if let Some(tls) = &mut command.tls {
                tls.server_name.get_or_insert_with(|| service.name.clone());
            }
        }
        Ok(ProjectCopy {
            hub,
            services,
            others,
        })
    }

    /// The container of the member at this position, which runs on `node`.
    pub fn view(&self, index: usize, node: &Node) -> ContainerView {
        ContainerView::of(node, &self.services[index])
    }

    /// The launchers of the services that are not members.
    pub fn others(&self) -> &[Process] {
        &self.others
    }

    /// Starts all services, given the launchers of the members. Returns once each is healthy, or listens, or has completed.
    ///
    /// # Errors
    /// Names a service that has failed, or that is not up in time.
    pub async fn start(
        &self,
        members: Vec<&Process>,
        within: Duration,
    ) -> Result<(), StartFailure> {
        let launchers = Vec::from_iter(members.into_iter().chain(&self.others));
        let stages = RefCell::new(vec![Stage::Waiting; launchers.len()]);
        let all = launchers
            .iter()
            .enumerate()
            .map(|(index, launcher)| self.bring_up(index, launcher, &stages));
        if let Ok(outcome) = timeout(within, try_join_all(all)).await {
            outcome?;
            let mut services = self.services.iter();
            return Ok(services
                .try_for_each(|service| fs::write(service.dir.settled(), ""))
                .map_err(cannot("note the start"))?);
        }
        let mut reasons = Vec::new();
        for ((service, launcher), stage) in self.services.iter().zip(launchers).zip(stages.take()) {
            if let Stage::Started(missing) = stage {
                reasons.push(format!(
                    "\n  The service `{}` {missing}.{}",
                    service.name,
                    last_words(launcher).await
                ));
            }
        }
        Err(format!(
            "the project was not up within its `start_within` of {within:?}.{}",
            reasons.concat()
        )
        .into())
    }

    async fn bring_up(
        &self,
        index: usize,
        launcher: &Process,
        stages: &RefCell<Vec<Stage>>,
    ) -> Result<(), StartFailure> {
        let service = &self.services[index];
        let is_met =
            |&(other, condition): &(usize, Condition)| match (&stages.borrow()[other], condition) {
                (Stage::Completed, _) => true,
                (stage, Condition::Started) => *stage != Stage::Waiting,
                (stage, Condition::Healthy) => *stage == Stage::Up,
                (_, Condition::Completed) => false,
            };
        while !service.needs.iter().all(is_met) {
            sleep(POLL_INTERVAL).await;
        }
        fs::write(service.dir.released(), "").map_err(cannot("start a service"))?;
        while service.dir.pid().is_none() && launcher.exit().is_none() {
            sleep(POLL_INTERVAL).await;
        }
        stages.borrow_mut()[index] = Stage::Started("has not answered its health check".to_owned());
        // A service that is up may still fail while the others start.
        loop {
            check_exit(service, launcher).await?;
            if launcher
                .exit()
                .is_some_and(|exit| exit.cause == ExitCause::Code(0))
            {
                stages.borrow_mut()[index] = Stage::Completed;
            } else if stages.borrow()[index] != Stage::Up {
                let missing = self.missing(index, launcher.node()).await?;
                stages.borrow_mut()[index] = missing.map_or(Stage::Up, Stage::Started);
            }
            if stages
                .borrow()
                .iter()
                .all(|stage| matches!(stage, Stage::Up | Stage::Completed))
            {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// What a running service lacks to count as up.
    async fn missing(&self, index: usize, node: &Node) -> Result<Option<String>, NodeError> {
        let service = &self.services[index];
        if self
            .services
            .iter()
            .any(|other| other.needs.contains(&(index, Condition::Completed)))
        {
            return Ok(Some("has not completed".to_owned()));
        } else if service.is_background {
            return Ok(None);
        }
        let Some(check) = &service.healthcheck else {
            return Ok(ContainerView::of(node, service)
                .ports()
                .is_empty()
                .then(|| {
                    format!(
                        "neither listens nor has ended; if it never does, add `background: [{}]`",
                        service.name
                    )
                }));
        };
        sleep(HEALTH_INTERVAL).await;
        let (name, prefix) = (format!("health-{}", service.name), launcher(node, service));
        let argv = [&prefix[..], check].concat();
        let checked = node
            .run_program(&name, &argv, &BTreeMap::new(), None, HEALTH_TIMEOUT)
            .await?;
        Ok(checked.err().map(|reason| {
            format!(
                "is not healthy: {}",
                reason.replace(&(prefix.join(" ") + " "), "")
            )
        }))
    }

    /// Checks the services that are not members.
    ///
    /// # Errors
    /// Names one that has failed.
    pub async fn check_others(&self) -> Result<(), String> {
        for (service, launcher) in self.services.iter().rev().zip(self.others.iter().rev()) {
            check_exit(service, launcher).await?;
        }
        Ok(())
    }

    /// Ends the services that are not members.
    pub async fn stop(&self) {
        // The next trial tries again, and reports a failure.
        let _survivors = self.hub.end_leftovers(Duration::ZERO).await;
    }
}

/// Fills all volumes before any service starts, as Compose does. A service comes after those that it depends on.
async fn fill_volumes(hub: &Node, services: &[Planned]) -> Result<(), StartFailure> {
    let mut depths = vec![0; services.len()];
    for _ in services {
        for (index, service) in services.iter().enumerate() {
            let needed = service.needs.iter().map(|(other, _)| depths[*other] + 1);
            depths[index] = needed.max().unwrap_or(0);
        }
    }
    let mut ordered = Vec::from_iter(depths.into_iter().zip(services));
    ordered.sort_by_key(|(depth, _)| *depth);
    for (_, service) in ordered {
        let failed = format!("fill the volumes of the service `{}`", service.name);
        if service.mounts.iter().any(Mount::is_filled_from_image) {
            let argv = launcher(hub, service);
            hub.run_program("volumes", &argv, &BTreeMap::new(), None, FILL_TIMEOUT)
                .await?
                .map_err(cannot(&failed))?;
        }
        fs::write(service.dir.filled(), "").map_err(cannot(failed))?;
    }
    Ok(())
}

async fn check_exit(service: &Planned, launcher: &Process) -> Result<(), String> {
    match launcher.exit().map(|exit| exit.cause) {
        None | Some(ExitCause::Code(0)) => Ok(()),
        Some(cause) => Err(format!(
            "the service `{}` failed ({cause}).{}",
            service.name,
            last_words(launcher).await
        )),
    }
}

async fn last_words(launcher: &Process) -> String {
    let mut quoted = Vec::new();
    for stream in ["out", "err"] {
        let log = mask(
            &launcher
                .node()
                .end_of_log(&format!("{}.{stream}", launcher.name()))
                .await,
        );
        let lines = Vec::from_iter(log.lines().filter(|line| !line.trim().is_empty()));
        let last = &lines[lines.len().saturating_sub(QUOTED_LINES)..];
        quoted.extend(
            last.iter()
                .map(|line| format!("\n    {:.300}", escape_control(line))),
        );
    }
    if quoted.is_empty() {
        String::new()
    } else {
        format!(" Its output ends with:{}", quoted.concat())
    }
}
