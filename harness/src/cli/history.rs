use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use results::regression::{self, RunMetrics};
use trials::run::RunError;
use trials::sudo::Handover;

use super::compare::{check_comparable, read};
use super::{CliError, Exit, output};
use crate::archive;

/// Exports the runs of an experiment as a time series, for change-point tools such as Apache Otava.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench history runs/nightly-*")]
pub(super) struct HistoryArgs {
    #[command(flatten)]
    runs: PastRuns,
    /// The file to write.
    #[arg(long, value_name = "FILE", default_value = "history.csv")]
    out: PathBuf,
}

/// Runs of one experiment.
#[derive(Debug, Args)]
pub(super) struct PastRuns {
    /// Run directories, folders that contain them, or copies of their metrics.json.
    #[arg(required = true)]
    runs: Vec<PathBuf>,
    /// Use the runs even if their machines, cluster, load, phases or faults differ.
    #[arg(long)]
    force: bool,
}

impl PastRuns {
    /// Reads each run once, and returns them with the oldest first. A run that cannot be compared is left out if it was only
    /// found in a folder.
    pub(super) fn read(&self) -> Result<Vec<RunMetrics>, CliError> {
        let mut paths = BTreeSet::new();
        for path in &self.runs {
            let found = archive::runs_in(path);
            paths.extend(if found.is_empty() {
                vec![path.clone()]
            } else {
                found
            });
        }
        let mut runs = Vec::new();
        for path in &paths {
            match read(path) {
                Err(CliError::Run(RunError::KeptAsStored { reason, .. }))
                    if !self.runs.contains(path) =>
                {
                    output::print_error(&format!(
                        "warning: left out {}, because {reason}\n",
                        path.display()
                    ));
                }
                run => runs.push(run?),
            }
        }
        runs.sort_by_key(|run| run.environment.began);
        runs.dedup_by(|a, b| a.environment == b.environment);
        let fullest = runs
            .iter()
            .max_by_key(|run| run.cells.len())
            .ok_or_else(|| {
                CliError::Refused(
                    "none of these runs can be used; run the experiment again".to_owned(),
                )
            })?;
        for run in runs
            .iter()
            .filter(|run| !self.force && !run.cells.is_empty())
        {
            check_comparable(run, fullest)?;
        }
        Ok(runs)
    }
}

impl HistoryArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let history = regression::RunSeries::of(&self.runs.read()?);
        for reason in &history.left_out {
            output::print_error(&format!("warning: left out {reason}\n"));
        }
        let _handover = Handover::of_new(&self.out);
        let path = self.out.display();
        results::write_named_file(&self.out, &history.sheet.csv())?;
        output::print(&format!(
            "wrote {path}; runs: {}\n",
            history.sheet.rows.len()
        ))?;
        Ok(Exit::Pass)
    }
}
