//! Systems against each other. Closed loops of growing size find each system's peak. Then an open loop offers all systems the
//! same constant rate, which the slowest can carry.

mod comparison;

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use clap::Args;
use results::RunDir;
use results::stats::{Analysis, CellAnalysis, MedianRange};
use serde::Deserialize as _;
use serde::de::IntoDeserializer as _;
use serde_json::json;
use targets::{Durability, TargetSpec};
use vocab::ids::Phase;
use vocab::units::{Bytes, Span};
use workloads::Workload;

use super::lineup::ComparedTargets;
use super::{incomparable, limit, out_dir, run_experiment, target};
use crate::run::RunError;

pub use comparison::SystemComparison;
use comparison::{AtRate, SystemResult, WithClients};

/// The share of the slowest system's peak that is offered to all.
const OFFERED: f64 = 0.6;

/// Systems against each other, in turn under the same load on the same cores: peak throughput, and p99 at equal rate.
///
/// No CPU budgets, no disks of their own, no faults; servers on one half of the CPUs, the load on the other.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench bench targets --target depfast-raft --target etcd --rounds 3
  depbench bench targets --target depfast-raft --target etcd --servers 5 --clients 512 --connections 16
  depbench bench targets --target depfast-copilot --target depfast-raft --durability memory
  depbench bench targets --target 'reference-copilot: {path: ~/copilot/bin}' --target depfast-copilot")]
pub struct SystemsArgs {
    /// The systems, by name or as in an experiment file; the first is compared with each of the others.
    #[arg(long = "target", value_name = "NAME", default_values = ["depfast-raft", "etcd"], value_parser = target)]
    targets: Vec<TargetSpec>,
    /// Servers of each system.
    #[arg(long, default_value = "3")]
    servers: NonZeroU32,
    /// What an acknowledged write has survived: `fsync` (on disk on a quorum) or `memory` (of a quorum). Without it,
    /// what each `--target` says, else `fsync`.
    #[arg(long, value_parser = durability)]
    durability: Option<Durability>,
    /// Lets servers and load use every CPU.
    #[arg(long)]
    unpinned: bool,
    /// Sizes of the closed loop that are measured; without them the peak is searched for, up to 1024 clients.
    #[arg(long, value_delimiter = ',')]
    clients: Vec<NonZeroU32>,
    /// Connections that the clients share.
    #[arg(long, default_value = "64")]
    connections: NonZeroU32,
    /// The size of each value.
    #[arg(long, default_value = "16B")]
    value: Bytes,
    /// How many keys are written, each as often as any other. Every new key takes new memory: with large values, use few.
    #[arg(long, default_value = "100000")]
    keys: NonZeroU32,
    /// How often each point is measured.
    #[arg(long, default_value = "3")]
    rounds: NonZeroU32,
    /// How long one measurement takes.
    #[arg(long = "for", default_value = "8s")]
    length: Span,
    /// Where the runs go; a new directory below `runs` otherwise.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// As the experiment file spells it.
fn durability(text: &str) -> Result<Durability, serde::de::value::Error> {
    Durability::deserialize(text.into_deserializer())
}

impl SystemsArgs {
    /// Measures the systems in turn.
    ///
    /// # Errors
    /// As for any run.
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
        let load = match self.clients.is_empty() {
            true => format!(
                "find: {{max_throughput: {{up_to: {}}}}}",
                self.most_clients()
            ),
            false => "mode: {closed: {}}".to_owned(),
        };
        let closed = self.file("bench-closed", &all, &load, &self.clients);
        let closed = measure(&closed, &closed_dir, program)?;
        let system = |spec: &TargetSpec| SystemResult {
            name: all.name(spec),
            closed: all
                .cells(spec, &closed)
                .into_iter()
                .flat_map(|cell| points(cell, &closed))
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
            "{}\n{limits}\n",
            self.conditions(&RunDir::open(&closed_dir)?)
        );
        let mut runs = vec![closed_dir];
        if paced.specs().next().is_some() {
            let open = measure(
                &self.file("bench-open", &paced, &mode, &[]),
                &open_dir,
                program,
            )?;
            for (spec, system) in all.specs().zip(&mut systems) {
                system.open = paced.cells(spec, &open).into_iter().find_map(at_rate);
            }
            runs.push(open_dir);
        }
        Ok(SystemComparison {
            systems,
            offered,
            conditions,
            runs,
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

    /// The most that were asked for, or that all systems take.
    fn most_clients(&self) -> NonZeroU32 {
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
        let largest = self.most_clients();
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
            self.rounds
        )
    }

    /// The machine, the nodes, the programs and the load.
    fn conditions(&self, dir: &RunDir) -> String {
        let environment = dir.environment();
        let machine = environment
            .machines
            .first()
            .map_or_else(String::new, |machine| {
                format!(
                    "{}, {} CPUs, {}",
                    machine.processor, machine.cpus, machine.kernel
                )
            });
        let nodes = environment.nodes.iter().map(|node| {
            let cpus: Vec<String> = node.pinned_to.iter().map(ToString::to_string).collect();
            let cpus = match cpus.is_empty() {
                true => "any CPU".to_owned(),
                false => format!("CPU {}", cpus.join(",")),
            };
            let budget = node.budget.as_deref().unwrap_or("no budget");
            format!("  {} on {cpus}, {budget}, {}", node.node, node.disk)
        });
        let versions = environment.versions.iter();
        let versions = versions.map(|(name, version)| format!("  {name}: {version}"));
        let load = format!(
            "  {} servers, 100% writes of {} bytes to {} keys, {} connections, {} rounds of {}\n",
            self.servers, self.value.0, self.keys, self.connections, self.rounds, self.length
        );
        let lines = [machine]
            .into_iter()
            .chain(nodes)
            .chain(versions)
            .chain(
                environment
                    .limitations
                    .iter()
                    .map(|note| format!("  note: {note}")),
            )
            .chain([load]);
        lines.collect::<Vec<_>>().join("\n")
    }
}

/// Runs an experiment all of whose trials must be valid.
fn measure(text: &str, dir: &Path, program: &Path) -> Result<Analysis, RunError> {
    let analysis = run_experiment(text, dir, program)?;
    let valid = |cell: &CellAnalysis| cell.invalid().is_empty() && cell.crashes().is_none();
    match analysis.cells.iter().all(valid)
        && analysis
            .searches
            .iter()
            .all(|search| search.found(0).is_some())
    {
        true => Ok(analysis),
        false => Err(incomparable(dir)),
    }
}

/// The rounds of a cell, and the other points of its search.
fn points(cell: &CellAnalysis, analysis: &Analysis) -> Vec<WithClients> {
    let search = analysis
        .searches
        .iter()
        .find(|search| search.cell == cell.id);
    let swept = || {
        cell.parameters
            .get("workload.clients")?
            .as_str()?
            .parse()
            .ok()
    };
    let clients = search.map_or_else(swept, |search| Some(search.found(0)?.at as u32));
    let tried = search
        .iter()
        .flat_map(|search| &search.points)
        .filter(|point| point.invalid.is_none());
    let tried = tried.map(|point| WithClients {
        clients: point.at as u32,
        rps: point.rps,
        p99: point.p99_ms.unwrap_or(f64::INFINITY),
        limit: None,
        generator: point.generator_cpu,
    });
    let mut all: Vec<_> = clients
        .and_then(|clients| rounds(cell, clients))
        .into_iter()
        .chain(tried)
        .collect();
    all.sort_by_key(|point| point.clients);
    all.dedup_by_key(|point| point.clients);
    all
}

fn rounds(cell: &CellAnalysis, clients: u32) -> Option<WithClients> {
    let baseline = cell.phase(Phase::Baseline)?;
    let used = cell
        .valid_trials()
        .flat_map(|trial| trial.cpu.clients.values().copied());
    Some(WithClients {
        clients,
        rps: baseline.rps.median,
        p99: baseline.of_all?.p99.median,
        limit: None,
        generator: MedianRange::of(used).map(|used| used.median),
    })
}

fn at_rate(cell: &CellAnalysis) -> Option<AtRate> {
    let baseline = cell.phase(Phase::Baseline)?;
    let latency = baseline.of_all?;
    Some(AtRate {
        carried: baseline.rps.median,
        p50: latency.p50.median,
        p99: latency.p99.median,
    })
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches as _};

    use super::*;

    #[test]
    fn a_target_keeps_its_durability_unless_the_option_is_given() {
        use Durability::{Fsync, Memory};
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
