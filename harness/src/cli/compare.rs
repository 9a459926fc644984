use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use results::regression::{RunComparison, RunMetrics};
use results::stats::{BoundVerdict, MetricSamples};
use results::{Assertion, ResultsError};
use trials::run::RunError;
use trials::sudo::Handover;
use vocab::terminal::not_one_of;
use vocab::units::Share;

use super::{CliError, Exit, output};
use crate::archive;

/// Compares run B with run or baseline A, and gives a verdict for each metric.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench compare runs/before runs/after
  cp runs/before/metrics.json baseline.json           a baseline to keep in git
  depbench compare baseline.json runs/after --metric fault.throughput_ratio --tolerance 15%

Exit codes: 0 nothing is worse, 1 a metric is worse, 2 one is undecided, 3 not comparable")]
pub(super) struct CompareArgs {
    /// The reference: the directory of a run, or its metrics.json.
    a: PathBuf,
    /// The run to judge: its directory, or its metrics.json.
    b: PathBuf,
    /// Compare these metrics instead of throughput, p50 and p99. Use the names in the table, such as fault.mean. Repeat the option
    /// or separate them with commas.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    metric: Vec<String>,
    /// How much worse a metric may be. The default is 5% for throughput and 10% for latency.
    #[arg(long, value_name = "SHARE")]
    tolerance: Option<Share>,
    /// Compare the runs even if their machines, cluster, load, phases or faults differ.
    #[arg(long)]
    force: bool,
    /// The directory for the HTML page, the figures, junit.xml and summary.md. The default is a directory under `runs`.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

impl CompareArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let (a, b) = (read(&self.a)?, read(&self.b)?);
        if !self.force {
            check_comparable(&a, &b)?;
        }
        let out = self.out.unwrap_or_else(|| {
            format!("runs/compare-{}-{}", a.environment.run, b.environment.run).into()
        });
        let _handover = Handover::of_new(&out);
        if archive::is_run(&out) {
            return Err(CliError::Refused(format!(
                "{} holds a run, whose files would be replaced; name another directory",
                out.display()
            )));
        }
        let stored = a
            .cells
            .iter()
            .flat_map(|cell| cell.metrics.iter().chain(&cell.by_kind));
        let known: BTreeSet<String> = stored.map(MetricSamples::name).collect();
        if let Some(unknown) = self
            .metric
            .iter()
            .find(|name| !known.contains(name.as_str()))
        {
            return Err(CliError::Refused(format!(
                "A has no metric `{unknown}`: {}",
                not_one_of(unknown, known.iter().map(String::as_str))
            )));
        }
        let tolerance = self.tolerance.map(Share::fraction);
        let comparison = RunComparison::of(&a, &b, tolerance, &self.metric);
        let notes: String = comparison
            .notes
            .iter()
            .map(|note| format!("note: {note}\n"))
            .collect();
        let text = format!(
            "{}\n\n{}\n{notes}{}\n",
            comparison.title,
            comparison.sheet().text(),
            comparison.sentence()
        );
        output::print(&text)?;
        let page = plots::write_comparison(&out, &comparison).map_err(RunError::from)?;
        output::print(&format!("report: {}\n", page.display()))?;
        Ok(match Assertion::overall(&comparison.assertions()) {
            BoundVerdict::Inside => Exit::Pass,
            BoundVerdict::Undecided => Exit::Undecided,
            BoundVerdict::Outside => Exit::AssertionFailed,
        })
    }
}

pub(super) fn read(path: &Path) -> Result<RunMetrics, CliError> {
    trials::run::stored::metrics(path).map_err(|error| match error {
        RunError::Results(ResultsError::Malformed { .. }) if !path.is_dir() => CliError::Refused(
            format!("{error}\nexpected the metrics.json of a run, or its directory"),
        ),
        RunError::Results(ResultsError::NoRun { .. }) if !path.exists() => {
            CliError::Refused(format!("{} does not exist", path.display()))
        }
        error => error.into(),
    })
}

pub(super) fn check_comparable(a: &RunMetrics, b: &RunMetrics) -> Result<(), CliError> {
    let obstacles = a.incompatibilities(b);
    if obstacles.is_empty() {
        return Ok(());
    }
    let (a, b, obstacles) = (
        &a.environment.run,
        &b.environment.run,
        obstacles.join("\n  "),
    );
    Err(CliError::Refused(format!(
        "{a} and {b} are not comparable:\n  {obstacles}\nadd --force to use them anyway"
    )))
}
