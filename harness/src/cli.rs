//! The command line: one file per verb.

mod audit;
mod bench;
mod calibrate;
mod check;
mod compare;
mod completions;
mod error;
mod exec;
mod explain;
mod heal;
mod history;
mod init;
mod inject;
mod internal;
mod list;
mod load;
mod logs;
mod man;
mod output;
mod plan;
mod report;
mod reproduce;
mod run;
mod schema;
mod serve;
mod soak;

use std::process::ExitCode;

use clap::{CommandFactory as _, Parser, Subcommand};

pub use error::{CliError, Exit};

/// What happens to a cluster when one node is not dead, only slow?
///
/// depbench starts a replicated system on a cluster, puts it under load, and injects a fault that slows a node down. It verifies
/// that the fault took effect, measures throughput and latency before, during and after the fault, and cleans up.
#[derive(Debug, Parser)]
#[command(
    name = "depbench",
    version,
    max_term_width = 100,
    after_help = "Start here:
  depbench init my.yaml           write a commented experiment
  depbench run my.yaml            run it
  depbench audit my.yaml          find its system's fail-slow weaknesses
  depbench explain my.yaml        find out what its requests wait for
  depbench reproduce              list the papers' figures

Exit codes:
  0 pass, 1 an assertion failed, 2 undecided, 3 the file or the command line is invalid,
  4 the infrastructure failed, 130 interrupted (after everything was undone)"
)]
struct Cli {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    Run(run::RunArgs),
    Plan(plan::PlanArgs),
    Check(check::CheckArgs),
    Audit(audit::AuditArgs),
    Explain(explain::ExplainArgs),
    Init(init::InitArgs),
    Report(report::ReportArgs),
    Reproduce(reproduce::ReproduceArgs),
    Compare(compare::CompareArgs),
    History(history::HistoryArgs),
    Calibrate(calibrate::CalibrateArgs),
    List(list::ListArgs),
    Exec(exec::ExecArgs),
    Logs(logs::LogsArgs),
    Inject(inject::InjectArgs),
    Heal(heal::HealArgs),
    Load(load::LoadArgs),
    Bench(bench::BenchArgs),
    Soak(soak::SoakArgs),
    Serve(serve::ServeArgs),
    Schema(schema::SchemaArgs),
    Completions(completions::CompletionsArgs),
    Man(man::ManArgs),
    #[command(flatten)]
    Internal(internal::Internal),
}

/// Does what the command line asks for.
pub fn main() -> ExitCode {
    let outcome = match Cli::try_parse() {
        Ok(cli) => execute(cli.verb),
        Err(error) => Err(CliError::Usage(error)),
    };
    outcome.unwrap_or_else(|error| {
        error.print();
        error.exit().into()
    })
}

fn execute(verb: Verb) -> Result<ExitCode, CliError> {
    let exit = match verb {
        Verb::Run(run) => run.execute(),
        Verb::Plan(plan) => plan.execute(),
        Verb::Check(check) => check.execute(),
        Verb::Audit(audit) => audit.execute(),
        Verb::Explain(explain) => explain.execute(),
        Verb::Init(init) => init.execute(),
        Verb::Report(report) => report.execute(),
        Verb::Reproduce(reproduce) => reproduce.execute(),
        Verb::Compare(compare) => compare.execute(),
        Verb::History(history) => history.execute(),
        Verb::Calibrate(calibrate) => calibrate.execute(),
        Verb::List(list) => list.execute(),
        Verb::Logs(logs) => logs.execute(),
        Verb::Inject(inject) => inject.execute(),
        Verb::Heal(heal) => heal.execute(),
        Verb::Load(load) => load.execute(),
        Verb::Bench(bench) => bench.execute(),
        Verb::Soak(soak) => soak.execute(),
        Verb::Serve(serve) => serve.execute(),
        Verb::Schema(schema) => schema.execute(),
        Verb::Completions(completions) => completions.execute(Cli::command()),
        Verb::Man(man) => man.execute(Cli::command()),
        // These end as the program they stand for does.
        Verb::Exec(exec) => return exec.execute(),
        Verb::Internal(internal) => return internal.execute(),
    };
    exit.map(ExitCode::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_sound() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_verb_shows_an_example() {
        for verb in Cli::command()
            .get_subcommands()
            .filter(|verb| !verb.is_hide_set())
        {
            let help = verb
                .get_after_help()
                .map(ToString::to_string)
                .unwrap_or_default();
            assert!(help.contains("depbench "), "{}", verb.get_name());
        }
    }
}
