use std::io::{stderr, stdout};
use std::process::ExitCode;

use clap::Args;

use super::CliError;
use crate::cluster::StateDir;
use crate::cluster::running::{self, LiveNode, RunningError};
use crate::control::client;
use crate::runtime;

/// Runs a program on a node of a cluster that is up, in the node's namespaces.
///
/// On a machine of its own, reached over SSH, the program has neither a terminal nor input.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench exec s1 -- ip -brief address")]
pub(super) struct ExecArgs {
    /// The node: `s1`, or `RUN/s1` when several runs are up.
    node: String,
    /// The program and its arguments; no shell sees them.
    #[arg(last = true, required = true)]
    command: Vec<String>,
}

impl ExecArgs {
    /// Ends as the program does.
    pub(super) fn execute(self) -> Result<ExitCode, CliError> {
        let up = runtime::block_on(running::everywhere(&StateDir::of_this_user()))??;
        match running::find(&up, &self.node)? {
            LiveNode::Here(node) => Ok(running::exec(&node, &self.command)?),
            LiveNode::There(node) => {
                let (mut out, mut err) = (stdout(), stderr());
                let ran = client::exec(&node, &self.command, &mut out, &mut err);
                let code = runtime::block_on(ran)?.map_err(RunningError::from)?;
                Ok(ExitCode::from(code))
            }
        }
    }
}
