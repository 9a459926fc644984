use std::num::NonZeroU32;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use trials::run::this_program;
use trials::sudo::Handover;
use vocab::terminal::not_one_of;
use vocab::units::Span;
use workloads::compare::{ComparisonPlan, compare_with_redis_benchmark};

use super::{CliError, Exit, heal, output};
use crate::bench::{aa, generator, limit, systems};
use crate::flags;
use crate::selftest::fidelity;

/// Runs ready-made benchmarks of systems, faults, the load generator and this machine.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench bench targets --target depfast-raft --target etcd
  depbench bench limit")]
pub(super) struct BenchArgs {
    #[command(subcommand)]
    what: Benchmark,
}

/// The first benchmark of each group in `--help`, and the group's heading.
pub(super) const GROUPS: [(&str, &str); 2] = [
    ("targets", "Measure systems and this machine"),
    ("faults", "Test depbench itself"),
];

#[derive(Debug, Subcommand)]
enum Benchmark {
    Targets(systems::SystemsArgs),
    Limit(limit::LimitArgs),
    Faults(FaultsArgs),
    Load(AgainstRedisBenchmark),
    Generator(generator::GeneratorArgs),
    Aa(aa::AaArgs),
}

/// Measures how accurately each fault is injected, and whether it stays on its node.
///
/// The faults are injected into one node that has half of the machine, and are measured by their own probes. Delays are
/// also measured while every CPU is busy. If other work on the machine prevents a measurement, it is reported as not
/// measured. Each type of fault is then put on a spare node beside a group of DepFast-Raft, whose throughput must stay within
/// 3 % and whose p99 must stay within 15 %. Ctrl-C undoes everything and prints the results so far.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  sudo depbench bench faults --csv fidelity.csv\n  sudo depbench bench faults --type net.delay"
)]
struct FaultsArgs {
    /// The minimum time for which each severity stays active. Operations that are still waiting at the end count too. Beside a group, a
    /// fault is active for up to four times as long, until the result is clear.
    #[arg(long, default_value = "8s", value_name = "TIME")]
    hold: Span,
    /// Measure only faults of this type. Can be repeated.
    #[arg(long = "type", value_name = "TYPE", value_parser = fault_type)]
    types: Vec<&'static str>,
    /// Also write the results to this CSV file.
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,
}

/// Compares the load generator with redis-benchmark, on the same redis-server, connections and cores.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench bench load --connections 64 --pipeline 16")]
struct AgainstRedisBenchmark {
    /// The number of connections.
    #[arg(long, default_value = "64", value_parser = flags::count)]
    connections: NonZeroU32,
    /// The number of requests in flight on each connection.
    #[arg(long, default_value = "1", value_parser = flags::count)]
    pipeline: NonZeroU32,
    /// How many times each program runs.
    #[arg(long, alias = "rounds", default_value = "5", value_parser = flags::count)]
    trials: NonZeroU32,
    /// How long each program runs in a trial.
    #[arg(long = "for", default_value = "3s", value_name = "TIME")]
    turn: Span,
}

impl BenchArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        heal::before_a_run();
        let program = this_program()?;
        let mut exit = Exit::Pass;
        let text = match self.what {
            Benchmark::Targets(options) => options.compare(&program)?.to_string(),
            Benchmark::Limit(options) => options
                .measure()
                .map_err(CliError::system("measure the limits"))?
                .to_string(),
            Benchmark::Faults(faults) => {
                let fidelity = faults.measure()?;
                if fidelity.is_partial() {
                    exit = Exit::Interrupted;
                }
                fidelity.to_string()
            }
            Benchmark::Load(load) => compare_with_redis_benchmark(ComparisonPlan {
                connections: load.connections,
                pipeline: load.pipeline,
                rounds: load.trials,
                turn: load.turn.duration(),
            })?
            .to_string(),
            Benchmark::Generator(options) => {
                for check in &options.only {
                    for line in options.check(*check)? {
                        output::print(&format!("{line}\n"))?;
                        if !line.holds {
                            exit = Exit::AssertionFailed;
                        }
                    }
                }
                return Ok(exit);
            }
            Benchmark::Aa(options) => {
                let found = options.measure(&program)?;
                if found.has_wrong_answer() {
                    exit = Exit::AssertionFailed;
                }
                found.to_string()
            }
        };
        output::print(&format!("{text}\n"))?;
        Ok(exit)
    }
}

impl FaultsArgs {
    /// Measures the faults. After an interruption, it returns the results so far.
    fn measure(&self) -> Result<fidelity::Fidelity, CliError> {
        let report = |line: &dyn std::fmt::Display| output::print_error(&format!("{line}\n"));
        let fidelity = fidelity::measure(self.hold, &self.types, report)?;
        if let Some(path) = &self.csv {
            let _handover = Handover::of_new(path);
            results::write_named_file(path, fidelity.csv().as_ref())?;
        }
        Ok(fidelity)
    }
}

fn fault_type(name: &str) -> Result<&'static str, String> {
    let names: Vec<&str> = faults::list().iter().map(|fault| fault.name).collect();
    let found = names.iter().find(|known| **known == name);
    found
        .copied()
        .ok_or_else(|| not_one_of(name, names.iter().copied()))
}
