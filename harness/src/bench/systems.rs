//! Compares systems in two runs. The first finds each system's peak with closed loops of growing size. The second offers
//! every system the same constant rate, which even the slowest can sustain.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use clap::Args;
use results::bench::{AtRate, Conditions, SystemComparison, SystemResult, WithClients};
use results::stats::{CellAnalysis, CellEvidence};
use results::{Analysis, RunDir};
use serde::Deserialize as _;
use serde::de::IntoDeserializer as _;
use serde_json::json;
use targets::{Durability, TargetSpec};
use trials::run::RunError;
use vocab::ids::Phase;
use vocab::units::{Bytes, Span};
use workloads::Workload;

use super::lineup::ComparedTargets;
use super::{incomparable, limit, out_dir, run_experiment, target};
use crate::flags;

/// The share of the slowest system's peak that is offered to all.
const OFFERED: f64 = 0.6;

/// Compares the peak throughput of systems, and their p99 at the same request rate.
///
/// The systems run one after the other, without CPU budgets, separate disks or faults. The servers use one half of the
/// CPUs, and the load generator uses the other half.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench bench targets --target depfast-raft --target etcd --trials 3
  depbench bench targets --target etcd --servers 5 --clients 512 --connections 16
  depbench bench targets --target depfast-copilot --target depfast-raft --durability memory
  depbench bench targets --target 'reference-copilot: {path: ~/copilot/bin}'")]
pub struct SystemsArgs {
    /// A system, given by name or with settings as in an experiment file. Can be repeated; the first is compared with each of
    /// the others.
    #[arg(long = "target", value_name = "NAME", default_values = ["depfast-raft", "etcd"], value_parser = target)]
    targets: Vec<TargetSpec>,
    /// The number of servers in each system.
    #[arg(long, default_value = "3", value_parser = flags::count)]
    servers: NonZeroU32,
    /// Where a quorum must hold a write before it is acknowledged: `fsync` (on disk) or `memory`. The default is the setting of
    /// each `--target`, or else `fsync`.
    #[arg(long, value_parser = durability)]
    durability: Option<Durability>,
    /// Let the servers and the load generator use all CPUs.
    #[arg(long)]
    unpinned: bool,
    /// The numbers of clients to measure, separated by commas. By default depbench searches for the peak, with up to 1024
    /// clients.
    #[arg(long, value_delimiter = ',', value_parser = flags::count)]
    clients: Vec<NonZeroU32>,
    /// The number of connections that the clients share.
    #[arg(long, default_value = "64", value_parser = flags::count)]
    connections: NonZeroU32,
    /// The size of each value.
    #[arg(long, default_value = "16B")]
    value: Bytes,
    /// The number of keys, which are chosen uniformly. Every new key takes memory, so use few keys with large values.
    #[arg(long, default_value = "100000", value_parser = flags::count)]
    keys: NonZeroU32,
    /// The number of trials for each measurement.
    #[arg(long, alias = "rounds", default_value = "3", value_parser = flags::count)]
    trials: NonZeroU32,
    /// How long each trial measures.
    #[arg(long = "for", default_value = "8s", value_name = "TIME")]
    length: Span,
    /// The directory for the results. The default is a new directory under `runs`.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// Parses a durability as it is written in an experiment file.
fn durability(text: &str) -> Result<Durability, serde::de::value::Error> {
    Durability::deserialize(text.into_deserializer())
}

impl SystemsArgs {
    /// Measures the systems in turn.
    ///
    /// # Errors
    /// Fails if a run fails or has nothing to compare.
    pub fn compare(&self, program: &Path) -> Result<SystemComparison, RunError> {
        let (out, _name) = out_dir(self.out.as_deref(), "bench")?;
        let limits = limit::LimitArgs {
            dir: None,
            length: Span::millis(500),
        }
        .measure()
        .map_err(RunError::system(
            "cannot measure the limits of this machine",
        ))?;
        let all = self.compared_targets();
        let closed_dir = out.join("closed");
        let load = if self.clients.is_empty() {
            format!(
                "find: {{max_throughput: {{up_to: {}}}}}",
                self.max_clients()
            )
        } else {
            "mode: {closed: {}}".to_owned()
        };
        let closed = self.file("bench-closed", &all, &load, &self.clients);
        let closed = measure(&closed, &closed_dir, program)?;
        let system = |spec: &TargetSpec| SystemResult {
            name: all.name(spec),
            closed: all
                .cells(spec, &closed)
                .into_iter()
                .flat_map(|cell| WithClients::all_of(cell, &closed))
                .map(|point| {
                    let logs = spec.target().members(self.servers.get() as usize) as u64;
                    WithClients {
                        limit: Some(limits.most_writes(
                            point.clients,
                            logs * self.value.0,
                            spec.target().durability(),
                        )),
                        ..point
                    }
                })
                .collect(),
            open: None,
            cells: [fastest(&all.cells(spec, &closed)), None],
        };
        let mut systems: Vec<SystemResult> = all.specs().map(system).collect();
        let peaks = systems.iter().map(SystemResult::peak);
        let offered = (peaks.fold(f64::INFINITY, f64::min) * OFFERED)
            .floor()
            .max(1.0);
        let open_dir = out.join("open");
        let mode = format!("mode: {{open: {{rate: {offered}/s, arrivals: constant}}}}");
        let paced = ComparedTargets::new(
            all.specs()
                .filter(|spec| spec.target().client_build().is_none())
                .cloned(),
        );
        let conditions = format!(
            "{}  {} servers, 100% writes of {} bytes to {} keys, {} connections, {} rounds of {}\n\n{limits}\n",
            Conditions(RunDir::open(&closed_dir)?.environment()),
            self.servers,
            self.value.0,
            self.keys,
            self.connections,
            self.trials,
            self.length
        );
        let mut runs = vec![closed_dir];
        if paced.specs().next().is_some() {
            let open = measure(
                &self.file("bench-open", &paced, &mode, &[]),
                &open_dir,
                program,
            )?;
            for (spec, system) in all.specs().zip(&mut systems) {
                system.open = paced.cells(spec, &open).into_iter().find_map(AtRate::of);
                system.cells[1] = fastest(&paced.cells(spec, &open));
            }
            runs.push(open_dir);
        }
        Ok(SystemComparison {
            systems,
            offered,
            runs,
            conditions,
        })
    }

    fn compared_targets(&self) -> ComparedTargets {
        ComparedTargets::new(
            self.targets
                .iter()
                .cloned()
                .map(|spec| match self.durability {
                    Some(durability) => spec.with_durability(durability),
                    None => spec,
                }),
        )
    }

    /// Returns the largest number in `--clients`, or else the largest that all systems support.
    fn max_clients(&self) -> NonZeroU32 {
        let is_taken = |clients: &NonZeroU32| {
            let workload = Workload::default().with_clients(*clients);
            self.targets
                .iter()
                .all(|spec| spec.target().load_problem(&workload).is_none())
        };
        let taken = || (1..=1024).rev().filter_map(NonZeroU32::new).find(is_taken);
        self.clients
            .iter()
            .copied()
            .max()
            .or_else(taken)
            .unwrap_or(NonZeroU32::MIN)
    }

    fn file(
        &self,
        name: &str,
        lineup: &ComparedTargets,
        load: &str,
        clients: &[NonZeroU32],
    ) -> String {
        let (targets, mut sweep) = lineup.targets_and_sweep();
        if !clients.is_empty() {
            sweep.insert("workload.clients".to_owned(), json!(clients));
        }
        let sweep = json!(sweep);
        let needs_links = self
            .targets
            .iter()
            .any(|spec| spec.target().needs_own_link());
        let mode = if needs_links { "auto" } else { "plain" };
        let largest = self.max_clients();
        format!(
            "name: {name}\n\
             cluster: {{local: {{servers: {}, clients: 1, mode: {mode}, budget: none, pin: {}, disk: shared}}}}\n\
             targets: {targets}\n\
             workload: {{clients: {largest}, connections: {}, write: 100%, value: {}, keys: {{uniform: {{count: {}}}}}, {load}}}\n\
             phases: {{warmup: 3s, baseline: {}}}\n\
             trials: {}\n\
             sweep: {sweep}\n",
            self.servers,
            if self.unpinned { "none" } else { "split" },
            self.connections,
            self.value,
            self.keys,
            self.length,
            self.trials
        )
    }
}

fn fastest(cells: &[&CellAnalysis]) -> Option<CellEvidence> {
    let rps = |cell: &CellAnalysis| {
        cell.phase(Phase::Baseline)
            .map_or(0.0, |phase| phase.rps.median)
    };
    Some(
        cells
            .iter()
            .max_by(|a, b| rps(a).total_cmp(&rps(b)))?
            .evidence
            .clone(),
    )
}

/// Runs an experiment all of whose trials must be valid.
fn measure(text: &str, dir: &Path, program: &Path) -> Result<Analysis, RunError> {
    let analysis = run_experiment(text, dir, program)?;
    let valid = |cell: &CellAnalysis| cell.invalid().is_empty() && cell.crashes().is_none();
    if analysis.cells.iter().all(valid)
        && analysis
            .searches
            .iter()
            .all(|search| search.found(0).is_some())
    {
        Ok(analysis)
    } else {
        Err(incomparable(dir))
    }
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches as _};

    use super::*;

    #[test]
    fn a_target_keeps_its_durability_unless_the_option_is_given() {
        use Durability::Fsync;
        use Durability::Memory;
        let line = [
            "targets",
            "--target=redis",
            "--target=etcd: {durability: memory}",
        ];
        for (option, expected) in [
            (None, [Fsync, Memory]),
            (Some("--durability=fsync"), [Fsync, Fsync]),
            (Some("--durability=memory"), [Memory, Memory]),
        ] {
            let words = line.into_iter().chain(option);
            let given = SystemsArgs::augment_args(Command::new("")).try_get_matches_from(words);
            let lineup = SystemsArgs::from_arg_matches(&given.unwrap())
                .unwrap()
                .compared_targets();
            let found = lineup.specs().map(|spec| spec.target().durability());
            assert_eq!(Vec::from_iter(found), expected);
        }
    }
}
