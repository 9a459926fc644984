use std::path::PathBuf;

use clap::Args;
use results::Metric;
use results::regression::Calibration;

use super::history::PastRuns;
use super::{CliError, Exit, output};

/// Proposes bounds for `expect` from past runs of an experiment.
///
/// If nothing has changed, a later run meets all of these bounds about 95 times in 100.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench calibrate runs/nightly-* --into nightly.yaml")]
pub(super) struct CalibrateArgs {
    #[command(flatten)]
    runs: PastRuns,
    /// The metrics to propose bounds for, such as mean or p99-median. Repeat the option or separate them with commas.
    #[arg(long, value_name = "NAME", value_delimiter = ',', default_values_t = Metric::COMPARED)]
    metric: Vec<Metric>,
    /// Add the bounds to the `expect` of this experiment file, in place of those that were proposed earlier.
    #[arg(long, value_name = "FILE")]
    into: Option<PathBuf>,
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
        if let Some(file) = self.into {
            let name = file.display().to_string();
            let text =
                std::fs::read_to_string(&file).map_err(CliError::system(format!("read {name}")))?;
            let text = with_bounds(&text, &lines);
            // A file that would no longer be valid is left as it is.
            experiment::from_bytes(&name, text.clone().into_bytes())?;
            results::write_named_file(&file, text.as_bytes())?;
        }
        // The output may be appended to a file that lacks a final newline.
        output::print(&format!("\n{yaml}"))?;
        Ok(Exit::Pass)
    }
}

/// Puts the proposed lines at the start of `expect`, and keeps the rest of the file with its comments.
fn with_bounds(text: &str, proposed: &[String]) -> String {
    let mut lines = Vec::from_iter(
        text.lines()
            .filter(|line| !Calibration::has_written(line))
            .map(str::to_owned),
    );
    if !lines.iter().any(|line| line.starts_with("expect:")) {
        lines.push("expect:".to_owned());
    }
    let key = lines
        .iter()
        .take_while(|line| !line.starts_with("expect:"))
        .count();
    let rest = lines[key].split_off("expect:".len());
    let proposed = proposed.iter().map(|line| line.trim_start());
    let added = if let Some(entries) = rest.trim_start().strip_prefix('[') {
        lines[key].push_str(" [");
        let own = proposed.map(|line| line.trim_start_matches("- ").replace("} #", "}, #"));
        Vec::from_iter(
            own.chain((!entries.is_empty()).then(|| entries.to_owned()))
                .map(|line| format!("  {line}")),
        )
    } else {
        lines[key].push_str(&rest);
        let next = lines[key + 1..]
            .iter()
            .find(|line| !line.trim().is_empty() && !line.trim_start().starts_with('#'));
        let indent = next
            .filter(|line| line.trim_start().starts_with('-'))
            .and_then(|line| line.find('-'))
            .unwrap_or(2);
        Vec::from_iter(proposed.map(|line| format!("{:indent$}{line}", "")))
    };
    [&lines[..=key], &added, &lines[key + 1..]]
        .concat()
        .join("\n")
        + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_join_any_form_of_expect_and_replace_earlier_proposals() {
        let proposal = |bound| [format!("  - {{of: p50, at_most: {bound}}} # from 9 values")];
        for (expect, own) in [
            ("", 0),
            ("expect: [p99 <= 2x] # mine\n", 1),
            ("expect:\n- p99 <= 2x\n", 1),
            ("expect: # mine\n    - of: p99\n      at_most: 2x\n", 1),
        ] {
            let file = format!(
                "name: a\ncluster: {{local: {{servers: 3}}}}\n{expect}targets: [etcd]\nfaults: [net.delay=5ms]"
            );
            let text = with_bounds(&with_bounds(&file, &proposal("3x")), &proposal("4x"));
            assert_eq!(text.contains("# mine"), expect.contains("# mine"));
            let found = experiment::from_text("a", text).unwrap().spec.expect;
            assert_eq!(
                (found.len(), found[0].at_most.unwrap().value()),
                (own + 1, 4.0)
            );
        }
    }
}
