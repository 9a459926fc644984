use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use clusters::agent::program_hash;
use clusters::environment::machine;
use clusters::secrets::redact;
use clusters::{Cluster, ClusterMode};
use experiment::Experiment;
use node::facts::Facts;
use results::record::Topic;
use results::{Environment, Machine, ProgramVersion, RunDir};
use vocab::ids::RunName;
use vocab::time::Wall;

use super::RunError;
use crate::preflight::{TargetProperty, Versions, by_name};

/// The machines, nodes and programs of a run.
pub(super) fn describe(
    run: &RunName,
    experiment: &Experiment,
    program: &Path,
    cluster: &Cluster,
    programs: &Versions,
) -> Result<Environment, RunError> {
    let cells = || experiment.cells.iter();
    let targets = || cells().map(|cell| &cell.target);
    let loads = || cells().map(|cell| (&cell.target, &cell.workload));
    let sizes = || cells().map(|cell| (&cell.target, cell.servers()));
    let disturbed = cells().filter(|cell| !cell.faults.is_empty() && cell.servers() > 1);
    let own = BTreeSet::from_iter(targets().filter_map(|spec| spec.target().limitation()));
    let changes = BTreeSet::from_iter(targets().filter_map(|spec| spec.target().change()));
    let of_cluster = match cluster.mode() {
        ClusterMode::User | ClusterMode::Plain => Topic::NoBudgets,
        ClusterMode::Root | ClusterMode::Machines => Topic::Cluster,
    };
    let (topics, limitations) = about(Topic::ChangedBuild, changes)
        .chain(about(of_cluster, cluster.limitations()))
        .chain(about(Topic::Ycsb, experiment.ycsb_notes()))
        .chain(about(
            Topic::SpreadClients,
            targets::spread_clients(disturbed.map(|cell| &cell.target)),
        ))
        .chain(about(
            Topic::Durability,
            targets::unequal_durability(targets()),
        ))
        .chain(about(Topic::Reads, targets::unequal_reads(loads())))
        .chain(about(Topic::Replicas, targets::unequal_sizes(sizes())))
        .chain(about(
            Topic::UnprovenGroup,
            targets::unproven_groups(sizes()),
        ))
        .chain(about(
            Topic::Connections,
            targets::unshared_connections(loads()),
        ))
        .chain(about(Topic::Setup, own))
        .unzip();
    Ok(Environment {
        format: results::record::RunFormat::CURRENT,
        run: run.clone(),
        experiment: experiment.spec.name.clone(),
        began: Wall::now(),
        seed: experiment.spec.seed,
        command: std::env::args().map(|argument| redact(&argument)).collect(),
        program: ProgramVersion {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            hash: format!(
                "crc32:{}",
                program_hash(program).map_err(RunError::system("cannot read this program"))?
            ),
        },
        provider: cluster.mode().to_string(),
        limitations,
        topics,
        machines: machines(cluster).map_err(RunError::system("cannot inspect this machine"))?,
        nodes: cluster.environment(),
        versions: versions(experiment, programs),
    })
}

fn about(
    topic: Topic,
    texts: impl IntoIterator<Item: Into<String>>,
) -> impl Iterator<Item = (Topic, String)> {
    texts.into_iter().map(move |text| (topic, text.into()))
}

/// The controller's machine, and the others.
fn machines(cluster: &Cluster) -> io::Result<Vec<Machine>> {
    let own = machine(Facts::gather()?);
    let others = cluster.machines().into_iter();
    let others: Vec<Machine> = others.filter(|other| *other != own).collect();
    Ok([own].into_iter().chain(others).collect())
}

/// Versions and settings of the targets, by name, and by cell where cells of a target differ.
pub(super) fn versions(experiment: &Experiment, programs: &Versions) -> BTreeMap<String, String> {
    let settings = experiment.cells.iter().flat_map(|cell| {
        let target = cell.target.target();
        let of_cell = target.constants().into_iter();
        of_cell.map(move |(key, value)| TargetProperty {
            target: target.name(),
            cell: cell.id.as_str(),
            what: format!(".{key}"),
            value,
        })
    });
    let mut versions = by_name(settings);
    versions.extend(programs.by_name());
    versions
}

/// Adds versions to `environment.json` that were unknown when the run began. Returns those that have changed since, in words.
pub(super) fn add_versions(
    dir: &mut RunDir,
    versions: BTreeMap<String, String>,
) -> Result<Vec<String>, RunError> {
    let mut environment = dir.environment().clone();
    let others = add(&mut environment.versions, versions);
    if environment == *dir.environment() {
        return Ok(others);
    }
    results::write_json(&dir.path().join("environment.json"), &environment)?;
    *dir = RunDir::open(dir.path())?;
    Ok(others)
}

fn add(known: &mut BTreeMap<String, String>, versions: BTreeMap<String, String>) -> Vec<String> {
    let mut others = Vec::new();
    for (name, value) in versions {
        let before = known.entry(name.clone()).or_default();
        if before.is_empty() {
            *before = value;
            continue;
        }
        let is_new = |version: &&str| !before.split("; ").any(|old| old == *version);
        let new: Vec<&str> = value.split("; ").filter(is_new).collect();
        if !new.is_empty() {
            let new = new.join("; ");
            others.push(format!(
                "{name} is {new} now; when the run began it was {before}"
            ));
            *before = format!("{before}; {new}");
        }
    }
    others
}

#[cfg(test)]
mod tests {
    use experiment::from_text;

    use super::*;

    fn map(all: &[(&str, &str)]) -> BTreeMap<String, String> {
        let pair = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        all.iter().map(pair).collect()
    }

    #[test]
    fn every_cell_has_its_own_settings() {
        let text = "name: x\ncluster: {local: {servers: 1}}\n\
                    targets: [{redis: {}}]\nsweep: {targets.redis.durability: [fsync, memory]}\n";
        let experiment = from_text("x.yaml", text.to_owned()).unwrap();
        assert_eq!(
            versions(&experiment, &Versions::default()),
            map(&[
                ("redis.durability", "fsync; memory"),
                ("redis,durability=fsync.durability", "fsync"),
                ("redis,durability=memory.durability", "memory")
            ])
        );
    }

    #[test]
    fn records_and_reports_changed_versions() {
        let mut known = map(&[("etcd", "3.4"), ("etcd.heartbeat", "100ms")]);
        assert!(add(&mut known, map(&[("etcd", "3.4"), ("redis", "7")])).is_empty());
        let told = add(&mut known, map(&[("etcd", "3.5"), ("redis", "7")]));
        assert_eq!(told, ["etcd is 3.5 now; when the run began it was 3.4"]);
        let all = map(&[
            ("etcd", "3.4; 3.5"),
            ("etcd.heartbeat", "100ms"),
            ("redis", "7"),
        ]);
        assert_eq!(known, all);
        assert!(add(&mut known, map(&[("etcd", "3.5")])).is_empty());
    }
}
