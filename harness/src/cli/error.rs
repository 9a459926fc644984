use std::io;
use std::os::unix::fs::MetadataExt;
use std::process::ExitCode;

use clusters::inject::InjectError;
use clusters::running::RunningError;
use clusters::runtime::NoRuntime;
use clusters::{ClusterError, NodeError};
use experiment::{ColorMode, ExperimentError};
use faults::helpers::HelperError;
use node::journal::JournalError;
use results::ResultsError;
use trials::run::RunError;
use vocab::problem::Problem;
use vocab::terminal::{error_chain, escape_control, print_colored_error};

/// The exit status of a command. Scripts rely on the numeric codes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// The command succeeded, and all expectations hold.
    Pass,
    /// An expectation failed, or a history is not linearizable.
    AssertionFailed,
    /// The trials are inconclusive or invalid.
    Undecided,
    /// The experiment file or the command line is wrong; nothing was done.
    FileWrong,
    /// A node, a program or a file could not be used.
    InfrastructureFailed,
    /// The command was stopped by Ctrl-C or a termination signal, and has undone its changes.
    Interrupted,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(match exit {
            Exit::Pass => 0,
            Exit::AssertionFailed => 1,
            Exit::Undecided => 2,
            Exit::FileWrong => 3,
            Exit::InfrastructureFailed => 4,
            Exit::Interrupted => 130,
        })
    }
}

/// An error that ends a command.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// The command line cannot be understood, or asks for help.
    #[error(transparent)]
    Usage(clap::Error),
    /// An option has an invalid value.
    #[error("--{0}")]
    Option(Problem),
    /// The experiment file cannot be used.
    #[error(transparent)]
    Experiment(#[from] ExperimentError),
    /// A run did not complete.
    #[error(transparent)]
    Run(RunError),
    /// The cluster could not be created.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// A node failed.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// A node that was asked for is not up.
    #[error(transparent)]
    Running(#[from] RunningError),
    /// The results of a run cannot be read.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// The undo journal cannot be read.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// A fault on demand could not be injected.
    #[error(transparent)]
    Inject(#[from] InjectError),
    /// The load could not be generated.
    #[error(transparent)]
    Load(#[from] workloads::LoadError),
    /// The load generator could not be compared.
    #[error(transparent)]
    Compare(#[from] workloads::compare::CompareError),
    /// The job of a load worker cannot be parsed.
    #[error("standard input is not the job of a load worker")]
    Job(#[source] serde_json::Error),
    /// A Raft replica did not start, or had to stop.
    #[error(transparent)]
    Serve(#[from] raft::ServeError),
    /// A Copilot replica did not start, or had to stop.
    #[error(transparent)]
    ServeCopilot(#[from] copilot::ServeError),
    /// A supervised member has ended, or a group could not be formed.
    #[error(transparent)]
    Supervisor(#[from] targets::SupervisorError),
    /// A fault's helper process exited early.
    #[error(transparent)]
    Helper(#[from] HelperError),
    /// The arguments cannot be used together.
    #[error("{0}")]
    Refused(String),
    /// A file already exists.
    #[error("{0} exists already; write to another file, or add --force to replace it")]
    Exists(String),
    /// The async runtime could not be created.
    #[error(transparent)]
    Runtime(#[from] NoRuntime),
    /// An I/O operation failed.
    #[error("cannot {what}")]
    System {
        /// The operation that failed, worded to fit into the error message.
        what: String,
        /// The underlying I/O error.
        source: io::Error,
    },
}

impl From<RunError> for CliError {
    fn from(error: RunError) -> CliError {
        match error {
            // An error in the experiment is always shown with its source lines.
            RunError::Experiment(error) => CliError::Experiment(error),
            error => CliError::Run(error),
        }
    }
}

impl CliError {
    /// Returns a closure for `map_err` that wraps the I/O error of the operation `what`.
    pub(super) fn system(what: impl Into<String>) -> impl FnOnce(io::Error) -> CliError {
        let what = what.into();
        move |source| CliError::System { what, source }
    }

    /// Returns the exit status for this error.
    pub fn exit(&self) -> Exit {
        match self {
            CliError::Usage(error) if !error.use_stderr() => Exit::Pass,
            CliError::Usage(_)
            | CliError::Refused(_)
            | CliError::Option(_)
            | CliError::Experiment(_) => Exit::FileWrong,
            CliError::Run(
                RunError::NotResumable { .. } | RunError::KeptAsStored { .. } | RunError::Format(_),
            ) => Exit::FileWrong,
            // These errors mean that the path on the command line is wrong, not that an operation on it failed.
            CliError::Results(error) | CliError::Run(RunError::Results(error))
                if matches!(
                    error,
                    ResultsError::Exists { .. } | ResultsError::NoRun { .. }
                ) =>
            {
                Exit::FileWrong
            }
            CliError::Run(RunError::Interrupted { .. }) => Exit::Interrupted,
            CliError::Run(_)
            | CliError::Cluster(_)
            | CliError::Node(_)
            | CliError::Running(_)
            | CliError::Results(_)
            | CliError::Journal(_)
            | CliError::Inject(_)
            | CliError::Load(_)
            | CliError::Compare(_)
            | CliError::Job(_)
            | CliError::Serve(_)
            | CliError::ServeCopilot(_)
            | CliError::Supervisor(_)
            | CliError::Helper(_)
            | CliError::Exists(_)
            | CliError::Runtime(_)
            | CliError::System { .. } => Exit::InfrastructureFailed,
        }
    }

    /// The hint for results that cannot be written because their directory belongs to root.
    fn ownership_hint(&self) -> Option<&'static str> {
        let (CliError::Results(ResultsError::Write { path, source })
        | CliError::Run(
            RunError::Results(ResultsError::Write { path, source })
            | RunError::Plot(plots::PlotError::Results(ResultsError::Write { path, source })),
        )) = self
        else {
            return None;
        };
        let existing = path
            .ancestors()
            .skip(1)
            .find_map(|path| path.metadata().ok())?;
        (source.kind() == io::ErrorKind::PermissionDenied && existing.uid() == 0).then_some(
            "\nthat directory belongs to root: choose another with `--out` or, if an earlier run created it, take it back with \
             `sudo chown -R \"$USER\" DIRECTORY`",
        )
    }

    /// The hint for a full or read-only disk.
    fn storage_hint(&self) -> Option<&'static str> {
        // The other errors name their own remedy, or are about files that neither setting moves.
        let (CliError::System { source, .. } | CliError::Run(RunError::System { source, .. })) =
            self
        else {
            return None;
        };
        vocab::io::is_out_of_storage(source).then_some(
            "\nfree some space there, or choose another directory: `--out` for results, DEPBENCH_STATE_DIR for the working files of runs",
        )
    }

    /// Prints the error with all of its causes.
    pub fn print(&self) {
        match self {
            // Help goes to standard output, and may go to a pager that is closed early.
            CliError::Usage(error) => drop(error.print()),
            CliError::Experiment(ExperimentError::Wrong(report)) => {
                print_colored_error(&report.render(stderr_color()));
            }
            error => {
                let text = escape_control(&clusters::secrets::mask_known(&error_chain(error)));
                let hint = self
                    .ownership_hint()
                    .or_else(|| self.storage_hint())
                    .unwrap_or_default();
                print_colored_error(&format!("{}: {text}{hint}\n", label()));
            }
        }
    }
}

fn label() -> &'static str {
    match stderr_color() {
        ColorMode::Terminal => "\x1b[1;31merror\x1b[0m",
        ColorMode::Plain => "error",
    }
}

fn stderr_color() -> ColorMode {
    if vocab::terminal::has_color(&io::stderr()) {
        ColorMode::Terminal
    } else {
        ColorMode::Plain
    }
}

#[cfg(test)]
mod tests {
    use nix::errno::Errno;

    use super::*;

    #[test]
    fn storage_errors_include_a_hint() {
        let error = |code: Errno| CliError::system("write x.csv")(code.into());
        for code in [Errno::ENOSPC, Errno::EROFS, Errno::EDQUOT] {
            assert!(error(code).storage_hint().is_some(), "{code}");
            assert_eq!(
                CliError::from(RunError::Output(code.into())).storage_hint(),
                None
            );
            let quoted = CliError::Refused(error_chain(&error(code)));
            assert_eq!(quoted.storage_hint(), None);
        }
        assert_eq!(error(Errno::ENOENT).storage_hint(), None);
    }

    #[test]
    fn prints_each_cause_once() {
        let source = || io::Error::from(io::ErrorKind::NotFound);
        let error = CliError::system("write x.yaml")(source());
        assert_eq!(error_chain(&error), "cannot write x.yaml: entity not found");
        let unreadable = ExperimentError::Unreadable {
            path: "y".into(),
            source: source(),
        };
        assert_eq!(
            error_chain(&CliError::Experiment(unreadable)),
            "cannot read y: entity not found"
        );
    }
}
