//! Checks before the first trial whether a cluster can run an experiment.

mod programs;

use std::collections::{BTreeMap, BTreeSet};

use clusters::agent::CONTROL_UNKNOWN;
use clusters::agent::wire::Layer;
use clusters::spec::ClusterSpec;
use clusters::{Cluster, ClusterMode, Node, NodeError};
use experiment::Cell;
use faults::{Availability, FaultType, LatencyNeeds, available};
use node::facts::Facts;
use vocab::ids::CellId;
use vocab::units::Cpus;

use programs::Programs;
pub use programs::{TargetProperty, Versions, by_name};

/// The layer over the servers' data that these cells need from the start.
pub fn layer_for<'a>(cells: impl Iterator<Item = &'a Cell>) -> Layer {
    let faults = cells.flat_map(|cell| &cell.faults);
    LatencyNeeds::of(faults.map(|fault| &fault.kind)).map_or(Layer::None, Layer::Latency)
}

/// Says why a fault of the cell would limit nothing, if the planned servers have no more than it leaves them.
pub fn unfelt_limit(cell: &Cell) -> Option<String> {
    let (cpus, memory) = match &cell.cluster {
        ClusterSpec::Local(spec) => (Some(spec.most_cpus_of_server()), spec.machine.memory),
        ClusterSpec::Ssh(spec) => (spec.machine.cpu.map(Cpus::get), spec.machine.memory),
    };
    cell.faults.iter().find_map(|fault| {
        let (own, remedy) = match &fault.kind {
            FaultType::CpuQuota(quota) => {
                let cpus = cpus.filter(|cpus| quota.cpus.is_some_and(|limit| limit.get() >= *cpus))?;
                (format!("{cpus:.2} CPUs"), "cpu.quota=50%,of=usage")
            }
            FaultType::MemoryLimit(limit) => {
                let memory = memory.filter(|memory| limit.bytes >= Some(*memory))?;
                (format!("{memory} of memory"), "memory.limit=50%")
            }
            _ => return None,
        };
        Some(format!(
            "the fault `{}` would limit nothing, because each server has only {own}; choose a lower limit, or a share such as `{remedy}`",
            fault.kind
        ))
    })
}

/// The result of the checks.
#[derive(Debug, Default)]
pub struct Preflight {
    /// The versions of the targets' programs, by target, and by cell where they differ.
    pub versions: BTreeMap<String, String>,
    /// The program versions of every cell.
    pub programs: Versions,
    /// The obstacles, each with a hint.
    pub obstacles: BTreeSet<String>,
    /// Problems that do not prevent a cell from running, but are likely to spoil its results.
    pub warnings: BTreeSet<String>,
    /// The cells that cannot run, each with its first obstacle.
    pub impossible: BTreeMap<CellId, String>,
    /// The obstacles that are about the program of a target, each with the name of that target.
    pub of_programs: BTreeMap<String, String>,
}

impl Preflight {
    /// Asks the servers of a cluster about the cells that are to run on it.
    ///
    /// # Errors
    /// Fails if a node is lost.
    pub async fn of(
        cluster: &Cluster,
        cells: impl Iterator<Item = &Cell> + Clone,
    ) -> Result<Preflight, NodeError> {
        let mut found = Preflight::default();
        let mut programs = Programs::default();
        let kinds = cells.clone().flat_map(|cell| &cell.faults);
        let kinds = kinds.map(|fault| &fault.kind);
        if let Some(obstacle) = LatencyNeeds::contradiction(kinds) {
            cells
                .clone()
                .for_each(|cell| found.add(cell, obstacle.clone()));
        }
        if cells.clone().any(|cell| !cell.faults.is_empty()) {
            for (index, server) in cluster.servers().enumerate() {
                let facts = cluster.facts(server).await?;
                for cell in cells.clone().filter(|cell| index < cell.servers()) {
                    found.faults(cluster, server, &facts, cell);
                }
            }
        }
        for cell in cells {
            // This comes first, because installing a program does not help if the machine is too small for it.
            found.cpus(cell);
            if let Some(obstacle) = unfelt_limit(cell) {
                found.add(cell, obstacle);
            }
            // A load program runs on the first client node, and adapters run on all.
            let clients = cell.workload.command.as_ref().map_or(usize::MAX, |_| 1);
            for client in cluster.clients().take(clients) {
                if let Err(obstacle) = programs.ask_load(client, cell).await? {
                    found.add(cell, obstacle);
                }
            }
            let target = cell.target.target();
            if target.needs_own_link() && matches!(cluster.mode(), ClusterMode::Plain) {
                found.add(cell, format!("target {} needs a network link on each node: use mode `root` or `user`, not `plain`", target.name()));
            }
            if let Some(obstacle) = target
                .compose()
                .and(clusters::compose::ProjectCopy::obstacle(cluster.mode()))
            {
                found.add(cell, obstacle.to_owned());
                continue;
            }
            let members = target.members(cell.servers());
            // Nodes of one machine have the same programs.
            let asked = match cluster.mode() {
                ClusterMode::Machines => members,
                ClusterMode::Root | ClusterMode::User | ClusterMode::Plain => 1,
            };
            for server in cluster.servers().take(asked) {
                match programs.ask(server, &cell.target).await? {
                    Ok(version) => {
                        let problem = version
                            .as_ref()
                            .and_then(|version| target.version_problem(version));
                        if let Some(problem) = problem {
                            found.add(
                                cell,
                                format!("target {} on {}: {problem}", target.name(), server.name()),
                            );
                        }
                        found.programs.add(cell, server.name(), version);
                    }
                    Err(obstacle) => {
                        let name = target.name().to_owned();
                        found.of_programs.insert(obstacle.clone(), name);
                        found.add(cell, obstacle);
                    }
                }
            }
        }
        found.versions = found.programs.by_name();
        Ok(found)
    }

    /// The first reason why the faults of a cell cannot be injected, if there is any.
    ///
    /// # Errors
    /// Fails if a node is lost.
    pub async fn of_faults(cluster: &Cluster, cell: &Cell) -> Result<Option<String>, NodeError> {
        let mut found = Preflight::default();
        for server in cluster.servers().take(cell.servers()) {
            found.faults(cluster, server, &cluster.facts(server).await?, cell);
        }
        Ok(found.obstacles.pop_first())
    }

    fn add(&mut self, cell: &Cell, obstacle: String) {
        self.impossible
            .entry(cell.id.clone())
            .or_insert_with(|| obstacle.clone());
        self.obstacles.insert(obstacle);
    }

    fn cpus(&mut self, cell: &Cell) {
        let ClusterSpec::Local(spec) = &cell.cluster else {
            return;
        };
        let (target, cpus) = (cell.target.target(), spec.cpus_of_server());
        let Some(shortage) = target.cpu_shortage(cpus) else {
            return;
        };
        let problem = format!(
            "target {} needs a whole core for each server, which takes a machine with {} CPUs or machines over SSH; with the {cpus:.2} CPUs that each has here, {}",
            target.name(),
            2 * cell.cluster.servers(),
            shortage.consequence
        );
        if shortage.is_refused {
            self.add(cell, problem);
        } else {
            self.warnings.extend([problem]);
        }
    }

    fn faults(&mut self, cluster: &Cluster, server: &Node, facts: &Facts, cell: &Cell) {
        let behind = cluster.controlled_through(server);
        for fault in &cell.faults {
            let may_be_hit = fault.on.sender().is_none_or(|node| node == server.name());
            let on_the_way = fault.kind.is_network_related() && may_be_hit;
            let (node, mut reasons) = (server.name(), Vec::new());
            if on_the_way && !behind.is_empty() {
                reasons.push(format!(
                    "the ssh connections to {} go through {node}, so the fault would affect them: use a jump host and a \
                     controller that are not servers",
                    behind.join(", ")
                ));
            }
            if on_the_way && !cluster.knows_control(server) {
                reasons.push(CONTROL_UNKNOWN.to_owned());
            }
            let facts = faults::usable(facts, cell.shares_packets(fault));
            let availability = available(&fault.kind, &facts, cluster.topology());
            if let Availability::No { .. } = availability {
                reasons.push(availability.to_string());
            }
            for reason in reasons {
                self.add(
                    cell,
                    format!("fault {} ({}) on {node}: {reason}", fault.name, fault.kind),
                );
            }
        }
    }
}
