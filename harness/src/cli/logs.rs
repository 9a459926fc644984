use std::io;

use clap::Args;
use clusters::StateDir;
use clusters::running::{self, Follow, RunningError};
use clusters::runtime;

use super::{CliError, Exit};

/// Shows the output of the programs on the nodes of a running cluster.
///
/// The logs of finished trials are in the run's directory, under `trials`.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench logs s1 --follow")]
pub(super) struct LogsArgs {
    /// The nodes: `s1`, or `RUN/s1` if several runs are active. The default is all nodes.
    nodes: Vec<String>,
    /// Keep printing new output until the nodes stop.
    #[arg(long, short)]
    follow: bool,
}

impl LogsArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        match runtime::block_on(self.show())? {
            // The reader has closed the pipe.
            Err(RunningError::Output(error)) if error.kind() == io::ErrorKind::BrokenPipe => {
                Ok(Exit::Pass)
            }
            shown => shown.map(|()| Exit::Pass).map_err(CliError::from),
        }
    }

    async fn show(self) -> Result<(), RunningError> {
        let up = running::everywhere(&StateDir::of_this_user()).await?;
        let named = self.nodes.iter().map(|name| running::find(&up, name));
        let named: Vec<_> = named.collect::<Result<_, _>>()?;
        let nodes = if named.is_empty() { up } else { named };
        if nodes.is_empty() {
            return Err(RunningError::Unknown {
                wanted: "*".to_owned(),
                up: Vec::new(),
            });
        }
        let follow = if self.follow { Follow::Yes } else { Follow::No };
        running::show_logs(&nodes, follow, &mut io::stdout().lock()).await
    }
}
