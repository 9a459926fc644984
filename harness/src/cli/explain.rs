use std::path::PathBuf;

use clap::Args;
use clusters::runtime;
use experiment::{LoadOptions, LoadPurpose, Override, from_bytes_as};
use results::RunDir;
use results::explain::{DurabilityCheck, Explanation};
use trials::explain::ExplainRequest;
use trials::run::RunReport;
use vocab::units::Span;

use super::{CliError, Exit, heal, output};

/// Finds out which members and disk flushes a request waits for, and checks the system's durability.
///
/// Starts each system, unmodified, with a single client. It then adds small delays to the network links and disk flushes of a few
/// members at a time, and measures which delays slow the requests down. Reads are examined too if the workload has any. The faults
/// and phases of the file are ignored. Given the directory of a run, it also tests the likely causes that the run reported.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  depbench explain --target etcd
  depbench explain --target depfast-raft --set cluster.local.servers=5 --set workload.write=50%
  depbench explain my.yaml
  depbench explain runs/my-20260101T120000Z

Exit codes: 0 everything is explained, 1 a system is less durable than it declares,
2 something is undecided, 4 a system could not be measured")]
pub(super) struct ExplainArgs {
    /// The experiment file, or the directory of a run.
    #[arg(required_unless_present = "target", conflicts_with = "target")]
    file: Option<PathBuf>,
    /// Examine three members of this target on this machine, without an experiment file. Repeat the option or separate targets
    /// with commas.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    target: Vec<String>,
    /// Override a field of the experiment, named by its dotted path as in `sweep`. Can be repeated.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The delay to add, from 5ms to 500ms. The default grows with the request latency, from 40ms to 500ms.
    #[arg(long, value_name = "TIME", value_parser = between(Span::millis(5), Span::millis(500)))]
    delay: Option<Span>,
    /// The time limit for each system once it serves, up to 1h. The default is 110s, plus 90s for each member beyond three.
    #[arg(long, value_name = "TIME", value_parser = between(Span::seconds(1), Span::seconds(3600)))]
    within: Option<Span>,
    /// The directory for the results. The default is a new directory under `runs`.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Confirm that this device of this node may be formatted, which destroys all data on it. See `depbench run --help`.
    #[arg(long, value_name = "NODE:DEVICE", value_delimiter = ',')]
    yes_format: Vec<String>,
}

fn between(least: Span, most: Span) -> impl Fn(&str) -> Result<Span, String> + Clone + Send + Sync {
    move |text| match text.parse::<Span>() {
        Ok(time) if (least..=most).contains(&time) => Ok(time),
        Ok(_) => Err(format!("expected a time from {least} to {most}")),
        Err(error) => Err(error.to_string()),
    }
}

/// Returns an experiment for the named targets. Delays need no budgets, which would only make the latency uneven.
fn experiment_of(targets: &[String]) -> String {
    let targets = Vec::from_iter(
        targets
            .iter()
            .map(|name| serde_json::json!({name.trim(): {}})),
    );
    format!(
        "name: explain\ncluster: {{local: {{servers: 3, budget: none, pin: none, disk: shared}}}}\ntargets: {}\n",
        serde_json::json!(targets)
    )
}

impl ExplainArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        output::refuse_used_directory(self.out.as_deref())?;
        let options = LoadOptions {
            changes: self.set.into_iter().map(Override::Set).collect(),
            purpose: LoadPurpose::Use,
        };
        let (file, measured) = match self.file {
            Some(dir) if dir.is_dir() => (
                Some(dir.join("experiment.yaml")),
                RunReport::of(&RunDir::open(&dir)?)?.analysis.cells,
            ),
            file => (file, Vec::new()),
        };
        let request = ExplainRequest {
            measured,
            experiment: match &file {
                Some(file) => super::compose::load(file, &options)?,
                None => from_bytes_as(
                    "--target",
                    experiment_of(&self.target).into_bytes(),
                    &options,
                )?,
            },
            out: self.out,
            delay: self.delay,
            within: self.within,
            format: self.yes_format.into_iter().collect(),
        };
        heal::before_a_run();
        let (all, page) = runtime::block_on(request.execute())??;
        if all
            .iter()
            .flat_map(|found| &found.requests)
            .any(|path| !path.statements().is_empty())
        {
            output::print(
                "Each number is the added latency divided by the delay, with its 95 % interval.\n",
            )?;
        }
        output::print(&format!("report: {}\n", page.display()))?;
        let is_refuted = |found: &Explanation| {
            matches!(found.check_durability(), Some(DurabilityCheck::Refuted(_)))
        };
        Ok(if all.iter().any(is_refuted) {
            Exit::AssertionFailed
        } else if all.iter().all(Explanation::is_complete) {
            Exit::Pass
        } else if all.iter().any(|found| found.requests.is_empty())
            && !request.experiment.spec.skip_impossible
        {
            Exit::InfrastructureFailed
        } else {
            Exit::Undecided
        })
    }
}
