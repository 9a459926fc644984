use std::path::{Path, PathBuf};

use clap::Args;
use clap::error::ErrorKind;
use experiment::{Experiment, ExperimentError, LoadOptions, LoadPurpose, Override, load_as};
use trials::run::{self, RunRequest, RunSource, RunVerdict, Verbosity};
use trials::trial::AfterTrial;
use vocab::terminal::{is_rich_terminal, print_error};

use super::{CliError, Exit, heal};

/// Runs an experiment, cleans up, and writes the report.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench run experiments/quickstart.yaml
  depbench run --trials 5 --set workload.clients=8 my.yaml
  depbench run --keep my.yaml           leave the cluster up after the last trial, for exec and logs
  depbench run --resume runs/my-20260101T120000Z")]
pub(super) struct RunArgs {
    /// The experiment file.
    #[arg(required_unless_present = "resume", conflicts_with = "resume")]
    file: Option<PathBuf>,
    #[command(flatten)]
    changes: Changes,
    /// Continue an interrupted run: run the trials that are missing from this directory.
    #[arg(long, value_name = "DIR")]
    resume: Option<PathBuf>,
    /// The directory for the results. The default is a new directory under `runs`.
    #[arg(long, value_name = "DIR", conflicts_with = "resume")]
    out: Option<PathBuf>,
    #[command(flatten)]
    options: RunOptions,
}

/// How any experiment is run.
#[derive(Debug, Args)]
pub(super) struct RunOptions {
    /// Leave the cluster up after the last trial, until Ctrl-C.
    #[arg(long)]
    pub(super) keep: bool,
    /// Confirm that this device of this node may be formatted, as the experiment's `prepare: {mkfs: …}` requests. All data on it
    /// is lost. Repeat the option or separate devices with commas. You can omit the node if only one node formats that device.
    #[arg(long, value_name = "NODE:DEVICE", value_delimiter = ',')]
    yes_format: Vec<String>,
    /// Print only the final result, without progress messages.
    #[arg(long, short)]
    quiet: bool,
    /// Show throughput, p99, phase, faults, CPU and roles in a dashboard, instead of printing one line per second.
    #[arg(long, conflicts_with = "quiet")]
    tui: bool,
}

/// What the command line changes in the experiment file.
#[derive(Debug, Args)]
pub(super) struct Changes {
    /// Override a field of the experiment, named by its dotted path as in `sweep`: `--set workload.clients=8`. Can be repeated.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The number of trials for each cell (one target with one combination of swept values). Overrides `trials` in the file.
    #[arg(long, value_name = "N")]
    trials: Option<String>,
}

impl Changes {
    /// Reads an experiment file with these changes.
    pub(super) fn load(
        self,
        file: &Path,
        purpose: LoadPurpose,
    ) -> Result<Experiment, ExperimentError> {
        load_as(file, &self.options(purpose))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.set.is_empty() && self.trials.is_none()
    }

    pub(super) fn options(self, purpose: LoadPurpose) -> LoadOptions {
        let set = self.set.into_iter().map(Override::Set);
        let changes = set.chain(self.trials.map(Override::Trials)).collect();
        LoadOptions { changes, purpose }
    }
}

impl RunArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        if self.resume.is_some() && !self.changes.is_empty() {
            return Err(CliError::Usage(clap::Error::raw(
                ErrorKind::ArgumentConflict,
                "--set and --trials cannot be used with --resume: a resumed run keeps its original settings; start a new one instead\n",
            )));
        }
        let source = match (self.file, self.resume) {
            (Some(file), _) => RunSource::New {
                experiment: Box::new(self.changes.load(&file, LoadPurpose::Use)?),
                dir: self.out,
            },
            (None, Some(dir)) => RunSource::Resume(dir),
            (None, None) => unreachable!("clap asks for one of them"),
        };
        self.options.run(source)
    }
}

impl RunOptions {
    pub(super) fn run(&self, source: RunSource) -> Result<Exit, CliError> {
        if self.tui && !is_rich_terminal() {
            print_error("warning: --tui needs a terminal; printing lines instead\n");
        }
        heal::before_a_run();
        let verdict = run::run(&RunRequest {
            source,
            program: run::this_program()?,
            format: self.yes_format.iter().cloned().collect(),
            verbosity: if self.quiet {
                Verbosity::Quiet
            } else if self.tui && is_rich_terminal() {
                Verbosity::Dashboard
            } else {
                Verbosity::Live
            },
            afterwards: if self.keep {
                AfterTrial::Keep
            } else {
                AfterTrial::Down
            },
        })?;
        Ok(verdict.map_or(Exit::InfrastructureFailed, Exit::from))
    }
}

impl From<RunVerdict> for Exit {
    fn from(verdict: RunVerdict) -> Exit {
        match verdict {
            RunVerdict::Pass => Exit::Pass,
            RunVerdict::Fail => Exit::AssertionFailed,
            RunVerdict::Undecided => Exit::Undecided,
        }
    }
}
