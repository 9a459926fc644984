use clap::Args;
use experiment::schema;

use super::{CliError, Exit, output};

/// Prints the JSON Schema of the experiment file, for editors.
///
/// Save the schema next to your experiment, and begin the experiment with `# yaml-language-server: $schema=depbench.schema.json`.
/// An editor with YAML support then completes and checks the fields as you type.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench schema > depbench.schema.json")]
pub(super) struct SchemaArgs {}

impl SchemaArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        output::print(&schema::text())?;
        Ok(Exit::Pass)
    }
}
