use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::PathBuf;

use clap::Args;

use super::{CliError, Exit, output};
use crate::experiment::starter;
use crate::sudo::Handover;
use crate::terminal::not_one_of;

/// Writes a commented experiment to start from.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench init my.yaml && depbench run my.yaml
  depbench init --target valkey my.yaml")]
pub(super) struct InitArgs {
    /// The file to write.
    #[arg(default_value = "experiment.yaml")]
    file: PathBuf,
    /// Replace the file if it exists.
    #[arg(long)]
    force: bool,
    /// The system to measure, which is written out with all its settings. `depbench list` shows the choices. To describe your own
    /// system, start from `valkey`.
    #[arg(long, value_name = "NAME", value_parser = of_target)]
    target: Option<OfTarget>,
}

/// An experiment with a certain target.
#[derive(Debug, Clone)]
struct OfTarget(String);

fn of_target(name: &str) -> Result<OfTarget, String> {
    let all = starter::targets();
    let text = starter::of_target(name).map(OfTarget);
    text.ok_or_else(|| not_one_of(name, all.iter().map(String::as_str)))
}

impl InitArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let path = self.file.display().to_string();
        let text = self
            .target
            .as_ref()
            .map_or(starter::TEXT, |OfTarget(text)| text);
        let _handover = Handover::of_new(&self.file);
        let mut options = OpenOptions::new();
        match self.force {
            true => options.write(true).create(true).truncate(true),
            false => options.write(true).create_new(true),
        };
        match options
            .open(&self.file)
            .and_then(|mut file| file.write_all(text.as_bytes()))
        {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                return Err(CliError::Exists(path));
            }
            Err(source) => {
                return Err(CliError::system(format!("write {path}"))(source));
            }
        }
        output::print(&format!(
            "wrote {path}\nnext: depbench plan {path}, depbench run {path}\n"
        ))?;
        Ok(Exit::Pass)
    }
}
