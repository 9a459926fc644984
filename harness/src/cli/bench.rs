use std::num::NonZeroU32;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use vocab::units::Span;
use workloads::compare::{ComparisonPlan, compare_with_redis_benchmark};

use super::{CliError, Exit, heal, output};
use crate::bench::{aa, generator, limit, systems, tolerance};
use crate::run::this_program;
use crate::selftest::fidelity;
use crate::terminal::not_one_of;

/// Measures speed, and prints it as ratios.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench bench targets --target depfast-raft --target etcd
  depbench bench tolerance
  depbench bench load --connections 64 --pipeline 16")]
pub(super) struct BenchArgs {
    #[command(subcommand)]
    what: Benchmark,
}

#[derive(Debug, Subcommand)]
enum Benchmark {
    Targets(systems::SystemsArgs),
    Tolerance(tolerance::ToleranceArgs),
    Limit(limit::LimitArgs),
    Faults(FaultsArgs),
    Load(AgainstRedisBenchmark),
    Generator(generator::GeneratorArgs),
    Aa(aa::AaArgs),
}

/// What was asked of each fault against what the node got, over a range of severities, and whether it is near enough.
///
/// On one node with half of the machine, by the faults' own probes; delays also while every CPU is busy. What other load
/// on the machine makes impossible to tell is said to be not measured. Ctrl-C undoes everything and prints what was measured
/// until then.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  sudo depbench bench faults --csv fidelity.csv\n  sudo depbench bench faults --type net.delay"
)]
struct FaultsArgs {
    /// How long each severity is held, at least; what waits at the end of it counts as well.
    #[arg(long, default_value = "8s")]
    hold: Span,
    /// Only faults of this type; may be repeated.
    #[arg(long = "type", value_name = "TYPE", value_parser = fault_type)]
    types: Vec<&'static str>,
    /// Where the numbers also go.
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,
}

/// The load generator against redis-benchmark, in turn on one redis-server with the same connections and cores.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench bench load --connections 64 --pipeline 16")]
struct AgainstRedisBenchmark {
    /// Connections.
    #[arg(long, default_value = "64")]
    connections: NonZeroU32,
    /// Requests in flight on each.
    #[arg(long, default_value = "1")]
    pipeline: NonZeroU32,
    /// How often each takes its turn.
    #[arg(long, default_value = "5")]
    rounds: NonZeroU32,
    /// How long one turn takes.
    #[arg(long = "for", default_value = "3s")]
    turn: Span,
}

impl BenchArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        heal::before_a_run();
        let program = this_program()?;
        let mut exit = Exit::Pass;
        let text = match self.what {
            Benchmark::Targets(options) => options.compare(&program)?.to_string(),
            Benchmark::Tolerance(options) => options.measure(&program)?.to_string(),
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
                rounds: load.rounds,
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
    /// Also when it was interrupted, what was measured until then.
    fn measure(&self) -> Result<fidelity::Fidelity, CliError> {
        let told = |line: &fidelity::CaseResult| output::print_error(&format!("{line}\n"));
        let fidelity = fidelity::measure(self.hold, &self.types, told)?;
        if let Some(path) = &self.csv {
            std::fs::write(path, fidelity.csv())
                .map_err(CliError::system(format!("write {}", path.display())))?;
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
