use std::path::{Path, PathBuf};

use clap::Args;

use super::{CliError, Exit, output};

/// Writes the manual pages, one for each command.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench man ~/.local/share/man/man1 && man depbench-run")]
pub(super) struct ManArgs {
    /// The folder to write them to.
    folder: PathBuf,
}

impl ManArgs {
    pub(super) fn execute(self, command: clap::Command) -> Result<Exit, CliError> {
        let folder = self.folder.display();
        std::fs::create_dir_all(&self.folder)
            .map_err(CliError::system(format!("write manual pages to {folder}")))?;
        let mut command = command.disable_help_subcommand(true);
        command.build();
        write_pages(&command, &self.folder)?;
        output::print(&format!(
            "wrote {folder}/depbench.1 and a page for each command\n"
        ))?;
        Ok(Exit::Pass)
    }
}

/// Writes the page of a command, and those of its subcommands.
fn write_pages(command: &clap::Command, folder: &Path) -> Result<(), CliError> {
    let (page, mut text) = (clap_mangen::Man::new(command.clone()), Vec::new());
    page.render(&mut text)
        .map_err(CliError::system("render a manual page"))?;
    results::replace_file(&folder.join(page.get_filename()), &text)?;
    let mut shown = command.get_subcommands().filter(|sub| !sub.is_hide_set());
    shown.try_for_each(|sub| write_pages(sub, folder))
}
