use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use experiment::starter;
use trials::sudo::Handover;
use vocab::terminal::not_one_of;

use super::{CliError, Exit, output};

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
    /// system, start from `http`, `adapter` or `valkey`.
    #[arg(long, value_name = "NAME", value_parser = of_target)]
    target: Option<OfTarget>,
}

/// A starter experiment for a specific target.
#[derive(Debug, Clone)]
struct OfTarget {
    name: String,
    text: String,
}

fn of_target(name: &str) -> Result<OfTarget, String> {
    let all = starter::targets();
    let text = starter::of_target(name).map(|text| OfTarget {
        name: name.to_owned(),
        text,
    });
    text.ok_or_else(|| not_one_of(name, all.iter().map(String::as_str)))
}

impl InitArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let path = self.file.display();
        let text = self
            .target
            .as_ref()
            .map_or(starter::TEXT, |target| &target.text);
        write(&self.file, text, self.force)?;
        for (name, script) in self
            .target
            .iter()
            .flat_map(|target| starter::scripts(&target.name))
        {
            // `--force` is about the file that the user named. A script may have been edited since.
            match write(&self.file.with_file_name(name), script, false) {
                Err(CliError::Exists(path)) => output::print(&format!("kept {path}\n"))?,
                written => written?,
            }
        }
        output::print(&format!(
            "next: depbench plan {path}, depbench run {path}\n"
        ))?;
        Ok(Exit::Pass)
    }
}

fn write(file: &Path, text: &str, replace: bool) -> Result<(), CliError> {
    let path = file.display().to_string();
    let _handover = Handover::of_new(file);
    if replace {
        results::write_named_file(file, text.as_bytes())?;
    } else {
        results::create_file(file, text.as_bytes()).map_err(|error| match error.kind() {
            io::ErrorKind::AlreadyExists => CliError::Exists(path.clone()),
            _ => CliError::system(format!("write {path}"))(error),
        })?;
    }
    output::print(&format!("wrote {path}\n"))
}
