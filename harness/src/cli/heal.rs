mod leftovers;

use std::path::{Path, PathBuf};

use clap::Args;
use clusters::runtime;
use clusters::spec::ClusterSpec;
use clusters::{StateDir, heal};
use node::journal::{self, HealReport, HealScope, JournalError};
use trials::run::this_program;

use super::check::by_cluster;
use super::{CliError, Exit, output};
use crate::selftest::soak;
use leftovers::Leftovers;

/// Undoes the changes that killed runs left behind, without touching active runs.
///
/// A run normally cleans up after itself, however it ends. You need this command only if all of its processes were killed: the
/// controller (`depbench run`), the agent on the node, and the guardian that cleans up after the agent. It also finds changes by
/// their marks if the undo journal is lost, and fails if any remains.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  sudo depbench heal\n  depbench heal six-machines.yaml")]
pub(super) struct HealArgs {
    /// An experiment file. If it uses remote machines, they are healed instead of this one.
    file: Option<PathBuf>,
    /// The directory in which runs on this machine kept their undo journal. The default for root is `/var/lib/depbench`.
    #[arg(long, value_name = "DIR", conflicts_with = "file")]
    state_dir: Option<PathBuf>,
}

impl HealArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        match (self.file, self.state_dir) {
            (Some(file), _) => clusters(&file),
            (None, Some(dir)) => {
                let what = format!("find {}", dir.display());
                let state = StateDir::at(&dir).map_err(CliError::system(what))?;
                here(&state, HealScope::OneDirectory)
            }
            (None, None) => here(&StateDir::of_this_user(), scope_by_environment()),
        }
    }
}

/// Undoes the changes of crashed runs before a new one starts, and reports that. Any change that cannot be undone stays
/// in the journal.
pub(super) fn before_a_run() {
    let state = StateDir::of_this_user();
    let reports = match undo(&state, scope_by_environment()) {
        Ok(reports) => reports,
        Err(error) => {
            return output::print_error(&format!("warning: {error}; see `depbench heal`\n"));
        }
    };
    for report in &reports {
        for healed in report.successes() {
            output::print_error(&format!(
                "note: cleaned up after an earlier run: {healed}\n"
            ));
        }
        for unhealed in report.problems() {
            output::print_error(&format!(
                "warning: {unhealed}; `depbench heal` tries again\n"
            ));
        }
    }
    for line in Leftovers::of(&state, scope_by_environment()).blocking {
        output::print_error(&format!("warning: {line}\n"));
    }
}

fn scope_by_environment() -> HealScope {
    if std::env::var_os("DEPBENCH_STATE_DIR").is_some_and(|dir| !dir.is_empty()) {
        HealScope::OneDirectory
    } else {
        HealScope::Machine
    }
}

fn undo(state: &StateDir, scope: HealScope) -> Result<Vec<HealReport>, JournalError> {
    let mut reports = soak::heal_abandoned(state)?;
    reports.push(journal::heal_within(&state.journal(), scope)?);
    Ok(reports)
}

fn here(state: &StateDir, scope: HealScope) -> Result<Exit, CliError> {
    let reports = undo(state, scope)?;
    let journal = state.journal();
    for report in &reports {
        output::print(&match report.is_empty() {
            // A directory may be misspelt.
            true if !journal.exists() => {
                format!("{report}: there is no {}\n", journal.display())
            }
            true if scope == HealScope::Machine => {
                format!("{report} in {}\n", journal.display())
            }
            _ => format!("{report}\n"),
        })?;
    }
    let Leftovers {
        blocking,
        mut notes,
    } = Leftovers::of(state, scope);
    let unchecked = reports.last().into_iter().flat_map(|last| &last.unchecked);
    notes.extend(unchecked.map(|what| format!("not checked: {what}")));
    for line in blocking.iter().chain(&notes) {
        output::print_error(&format!("{line}\n"));
    }
    let complete = reports.iter().all(HealReport::is_complete);
    Ok(exit(complete && blocking.is_empty()))
}

fn clusters(file: &Path) -> Result<Exit, CliError> {
    let experiment = experiment::load(file)?;
    let program = this_program()?;
    let mut complete = true;
    for (cluster, _) in by_cluster(&experiment) {
        let machines = match cluster {
            ClusterSpec::Local(_) => {
                complete &= here(&StateDir::of_this_user(), scope_by_environment())? == Exit::Pass;
                continue;
            }
            ClusterSpec::Ssh(machines) => machines,
        };
        for healed in runtime::block_on(heal(machines, &program))?? {
            complete &= healed.outcome.is_ok();
            let (Ok(said) | Err(said)) = &healed.outcome;
            for line in said.lines() {
                output::print(&format!("{}: {line}\n", healed.node))?;
            }
        }
    }
    Ok(exit(complete))
}

fn exit(complete: bool) -> Exit {
    if complete {
        Exit::Pass
    } else {
        Exit::InfrastructureFailed
    }
}
