//! A run: every planned trial of an experiment, its results, its report.
//!
//! - `execute`: the whole run, from its start to its report;
//! - `session`: the executor of the [trial engine](crate::engine), which owns the clusters and the directory of results;
//! - `reserved_name`: a name that no other run on this machine has;
//! - `format_guard`: refuses to format devices that the user has not confirmed;
//! - `lock`: lets one run at a time write to a directory;
//! - `background_load`: warns if the machines are busy before the run starts;
//! - `environment`: the content of `environment.json`;
//! - `cell_settings`: the settings of each cell, so that a resumed run measures the same;
//! - `builds`: the checksums and versions of the servers' programs, so that all trials measure the same build;
//! - `control_server`: serves `exec`, `logs` and `inject` of other processes;
//! - `progress`: the output to the terminal;
//! - `report`: statistics, tables and figures;
//! - `verdict`: pass, fail or undecided.

mod background_load;
mod builds;
mod cell_settings;
mod conditions;
mod control_server;
mod differences;
mod environment;
mod execute;
pub(crate) mod format_guard;
mod lock;
mod progress;
mod report;
mod reserved_name;
mod session;
mod setup;
pub mod stored;
mod verdict;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;

use clusters::ClusterError;
use clusters::runtime::NoRuntime;
use experiment::ExperimentError;
use results::ResultsError;
use vocab::terminal::error_chain;

pub(crate) use execute::{CustomRun, run_custom};
pub use execute::{RunRequest, RunSource, run};
pub(crate) use lock::lock_run;
pub use lock::try_lock;
pub use progress::Verbosity;
pub(crate) use progress::minutes;
pub use report::{Detail, RunReport};
pub use reserved_name::ReservedName;
pub use setup::setup_in_words;
pub use verdict::RunVerdict;

/// A run did not complete. Its results so far are in its directory.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The experiment cannot be used.
    #[error(transparent)]
    Experiment(#[from] ExperimentError),
    /// An earlier version measured or judged the run in a way that this one lacks.
    #[error(
        "{} comes from an earlier version and cannot be judged again, because {reason}\nits tables, report and verdict are \
         unchanged; for a new result, run the experiment again",
        path.display()
    )]
    KeptAsStored {
        /// The run's directory, or its `metrics.json`.
        path: PathBuf,
        /// What this version lacks, as a clause.
        reason: String,
    },
    /// The cluster failed.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The async runtime could not be created.
    #[error(transparent)]
    Runtime(#[from] NoRuntime),
    /// A lost node could not be recreated for the next trial.
    #[error("{source}\nthe trials so far are kept; once it is fixed, continue with: depbench run --resume {}", dir.display())]
    NodeGone {
        /// The run's directory.
        dir: PathBuf,
        /// The error from recreating the node.
        source: ClusterError,
    },
    /// Results could not be written or read.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// Results could not be written: the disk is full, or permission is missing.
    #[error("{source}\nwhat was measured is kept; once that is fixed, continue with: depbench run --resume {}", dir.display())]
    Unwritten {
        /// The run's directory.
        dir: PathBuf,
        /// The error from writing the file.
        source: ResultsError,
    },
    /// The figures could not be drawn.
    #[error(transparent)]
    Plot(#[from] plots::PlotError),
    /// The run was stopped by Ctrl-C or a termination signal, and has undone its changes.
    #[error("interrupted{}", resume(.dir))]
    Interrupted {
        /// The run's directory, if there is one yet.
        dir: Option<PathBuf>,
    },
    /// Something could not be undone at the end.
    #[error("{}{source}{}", before(.outcome), continued(.dir))]
    NotAllUndone {
        /// Why the run ended early, if it did.
        outcome: Option<Box<RunError>>,
        /// The error that lists the leftovers.
        source: Box<RunError>,
        /// The run's directory, if there is one yet.
        dir: Option<PathBuf>,
    },
    /// The cluster cannot do what the experiment asks for.
    #[error("this cluster cannot run the experiment:{}", listed(.0))]
    Impossible(BTreeSet<String>),
    /// Trials of a comparison are invalid: there is nothing to compare.
    #[error("nothing to compare: some trials are invalid, see {}", page.display())]
    Incomparable {
        /// The report that lists the invalid trials and their reasons.
        page: PathBuf,
    },
    /// The devices that the user confirmed for formatting do not match those in the experiment.
    #[error("{0}")]
    Format(String),
    /// The run cannot be resumed.
    #[error("{} cannot be resumed: {reason}", dir.display())]
    NotResumable {
        /// The directory of the run that cannot be resumed.
        dir: PathBuf,
        /// Why the run cannot be resumed.
        reason: String,
    },
    /// A server program was replaced between two trials.
    #[error("a server program was changed during the run, and one result would mix two builds:{}\nthe trials so far are kept; put the earlier build back, and continue with --resume", listed(.0))]
    BuildChanged(BTreeSet<String>),
    /// Standard output is closed or full.
    #[error("cannot write to standard output")]
    Output(#[source] io::Error),
    /// An operating system call failed on this machine.
    #[error("{what}: {source}")]
    System {
        /// The operation that failed, worded to fit into the error message.
        what: &'static str,
        /// The underlying I/O error.
        source: io::Error,
    },
}

fn listed(obstacles: &BTreeSet<String>) -> String {
    obstacles.iter().map(|line| format!("\n  {line}")).collect()
}

fn resume(dir: &Option<PathBuf>) -> String {
    match dir {
        Some(dir) => format!(
            "; everything was undone. Continue with: depbench run --resume {}",
            dir.display()
        ),
        None => "; everything was undone".into(),
    }
}

fn before(outcome: &Option<Box<RunError>>) -> String {
    match outcome.as_deref() {
        None => String::new(),
        // The usual text would claim that everything was undone.
        Some(RunError::Interrupted { .. }) => "interrupted; ".into(),
        Some(error) => format!("{}\n", error_chain(error)),
    }
}

fn continued(dir: &Option<PathBuf>) -> String {
    let continued = |dir: &PathBuf| {
        let dir = dir.display();
        format!("\nthe trials so far are kept; continue with: depbench run --resume {dir}")
    };
    dir.as_ref().map(continued).unwrap_or_default()
}

impl RunError {
    /// Returns a closure for `map_err` that wraps the I/O error of the operation `what`.
    pub fn system(what: &'static str) -> impl FnOnce(io::Error) -> RunError {
        move |source| RunError::System { what, source }
    }
}

/// Returns the path of the running executable, which the nodes start.
///
/// # Errors
/// Fails if the path cannot be determined.
pub fn this_program() -> Result<PathBuf, RunError> {
    std::env::current_exe().map_err(RunError::system("cannot find this program"))
}
