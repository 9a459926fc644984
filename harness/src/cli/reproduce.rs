mod list;

use std::fs::File;
use std::io::Write as _;
use std::path::PathBuf;

use clap::Args;

use super::run::{Changes, RunOptions};
use super::{CliError, Exit, output};
use crate::experiment::{self, LoadPurpose};
use crate::papers::{PaperFigure, PaperScale};
use crate::run::RunSource;

/// Measures a figure of the DepFast papers and draws it beside the published one; lists them without a name.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  sudo depbench reproduce
  sudo depbench reproduce atc22-fig5
  depbench reproduce atc22-fig5 --scale paper --cluster inventory.yml
  depbench reproduce atc22-fig5 --write my.yaml       to edit, and to run with `depbench run`")]
pub(super) struct ReproduceArgs {
    /// The figure or table.
    #[arg(value_parser = PaperFigure::named)]
    name: Option<PaperFigure>,
    /// How long and how often is measured.
    #[arg(long, value_enum, default_value = "quick")]
    scale: PaperScale,
    /// Use these machines: an Ansible inventory, or a file with `cluster:` as in experiments.
    #[arg(long, value_name = "FILE", requires = "name")]
    cluster: Option<PathBuf>,
    /// Write the experiment to a new file instead of running it.
    #[arg(long, value_name = "FILE", requires = "name", conflicts_with_all = ["out", "set", "trials"])]
    write: Option<PathBuf>,
    #[command(flatten)]
    changes: Changes,
    /// Where the results go; a new directory below `runs` otherwise.
    #[arg(long, value_name = "DIR", requires = "name")]
    out: Option<PathBuf>,
    #[command(flatten)]
    options: RunOptions,
}

impl ReproduceArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let Some(figure) = self.name else {
            if !self.changes.is_empty() {
                return Err(CliError::Refused(
                    "--set and --trials need the name of a figure".to_owned(),
                ));
            }
            return list::print(self.scale);
        };
        let cluster = self
            .cluster
            .as_deref()
            .map(experiment::cluster_of)
            .transpose()?;
        let text = figure.text(self.scale, cluster.as_ref());
        if let Some(path) = self.write {
            let (written, path) = (
                File::create_new(&path).and_then(|mut file| file.write_all(text.as_bytes())),
                path.display(),
            );
            written.map_err(CliError::system(format!("write {path}")))?;
            output::print(&format!(
                "wrote {path}\nnext: depbench plan {path}, depbench run {path}\n"
            ))?;
            return Ok(Exit::Pass);
        }
        let experiment = experiment::from_bytes_as(
            figure.name,
            text.into_bytes(),
            &self.changes.options(LoadPurpose::Use),
        )?;
        self.options.run(RunSource::New {
            experiment: Box::new(experiment),
            dir: self.out,
        })
    }
}
