use clap::Args;
use results::Metric;
use results::regression::Calibration;

use super::history::PastRuns;
use super::{CliError, Exit, output};

/// Proposes bounds for `expect` from past runs of an experiment.
///
/// If nothing has changed, a later run meets all of these bounds about 95 times in 100.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench calibrate runs/nightly-* >> nightly.yaml")]
pub(super) struct CalibrateArgs {
    #[command(flatten)]
    runs: PastRuns,
    /// The metrics to propose bounds for, such as mean or p99-median. Repeat the option or separate them with commas.
    #[arg(long, value_name = "NAME", value_delimiter = ',', default_values_t = Metric::COMPARED)]
    metric: Vec<Metric>,
}

impl CalibrateArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let Calibration {
            yaml,
            proposed,
            lines,
        } = Calibration::of(&self.runs.read()?, &self.metric);
        if proposed == 0 {
            let reasons = lines
                .iter()
                .fold("\n".to_owned(), |text, line| text + line + "\n");
            output::print_error(&format!(
                "nothing to propose: bounds need valid trials with a fault phase{reasons}"
            ));
            return Ok(Exit::Undecided);
        }
        // The output may be appended to a file that lacks a final newline.
        output::print(&format!("\n{yaml}"))?;
        Ok(Exit::Pass)
    }
}
