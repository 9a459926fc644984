use clap::Args;
use results::regression::Calibration;

use super::history::PastRuns;
use super::{CliError, Exit, output};

/// Proposes bounds for `expect` that past runs of an experiment have kept.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench calibrate runs/nightly-* >> nightly.yaml")]
pub(super) struct CalibrateArgs {
    #[command(flatten)]
    runs: PastRuns,
}

impl CalibrateArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let Calibration { yaml, proposed } = Calibration::of(&self.runs.read()?);
        if proposed == 0 {
            let reasons = yaml.trim_start_matches("expect:");
            output::print_error(&format!(
                "nothing to propose: bounds need valid trials with a fault phase{reasons}"
            ));
            return Ok(Exit::Inconclusive);
        }
        // The file that this is appended to may lack its last line end.
        output::print(&format!("\n{yaml}"))?;
        Ok(Exit::Pass)
    }
}
