use std::io::{stderr, stdout};
use std::process::ExitCode;

use clap::Args;
use clusters::StateDir;
use clusters::control::client;
use clusters::running::{self, LiveNode, RunningError};
use clusters::runtime;

use super::CliError;

/// Runs a program on a node of a running cluster, in the node's namespaces.
///
/// On a node that is reached over SSH, the program has no terminal and no standard input.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench exec s1 -- ip -brief address")]
pub(super) struct ExecArgs {
    /// The node: `s1`, or `RUN/s1` if several runs are active.
    node: String,
    /// The program and its arguments. They are not passed through a shell.
    #[arg(last = true, required = true)]
    command: Vec<String>,
}

impl ExecArgs {
    /// Runs the program and returns its exit code.
    pub(super) fn execute(self) -> Result<ExitCode, CliError> {
        let up = runtime::block_on(running::everywhere(&StateDir::of_this_user()))??;
        match running::find(&up, &self.node)? {
            LiveNode::Local(node) => Ok(running::exec(&node, &self.command)?),
            LiveNode::Remote(node) => {
                let (mut out, mut err) = (stdout(), stderr());
                let ran = client::exec(&node, &self.command, &mut out, &mut err);
                let code = runtime::block_on(ran)?.map_err(RunningError::from)?;
                Ok(ExitCode::from(code))
            }
        }
    }
}
