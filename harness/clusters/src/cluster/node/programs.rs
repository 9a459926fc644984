use std::collections::BTreeMap;
use std::time::Duration;

use nix::sys::signal::Signal;
use tokio::time::timeout;
use vocab::terminal::escape_control;

use super::Node;
use crate::agent::wire::{ExitCause, ProcessGroup, Spawn};
use crate::cluster::error::NodeError;
use crate::secrets::mask;

/// The maximum number of bytes that are kept of a program's output.
const MAX_OUTPUT_BYTES: usize = 1 << 20;

/// The number of bytes at the end of a program's standard error that are searched for its error message.
const LOG_TAIL_BYTES: u64 = 4 << 10;

/// The standard output of a program.
pub struct ProgramOutput {
    command: String,
    printed: String,
    is_cut: bool,
}

impl ProgramOutput {
    /// Returns the complete output, with secrets unmasked.
    ///
    /// # Errors
    /// Fails if the output was truncated, because a part must not be mistaken for the answer.
    pub fn whole(&self) -> Result<&str, String> {
        if self.is_cut {
            Err(format!(
                "`{}` printed more than {} MiB; have it print only what is needed",
                self.command,
                MAX_OUTPUT_BYTES >> 20
            ))
        } else {
            Ok(&self.printed)
        }
    }
}

impl Node {
    /// Runs a program to completion outside the cgroups that faults affect, and returns its output. `name` names its
    /// log.
    ///
    /// # Errors
    /// The outer error means that this node is lost, and the inner error says why the program failed.
    pub async fn run_program(
        &self,
        name: &str,
        argv: &[String],
        env: &BTreeMap<String, String>,
        user: Option<&str>,
        within: Duration,
    ) -> Result<Result<ProgramOutput, String>, NodeError> {
        let spawn = Spawn {
            env: env.clone(),
            user: user.map(str::to_owned),
            ..Spawn::new(name, argv.to_vec(), ProcessGroup::Outside)
        };
        let mut job = match self.run_job(spawn, Vec::new()).await {
            Ok(job) => job,
            Err(NodeError::Refused { reason, .. }) => return Ok(Err(mask(&reason))),
            Err(lost) => return Err(lost),
        };
        let command = mask(&argv.join(" "));
        let (mut printed, mut is_cut) = (String::new(), false);
        let end = async {
            while let Some(line) = job.next_line().await {
                is_cut |= printed.len() + line.len() >= MAX_OUTPUT_BYTES;
                if !is_cut {
                    printed.extend([line.as_str(), "\n"]);
                }
            }
            job.process().wait().await
        };
        let Ok(exit) = timeout(within, end).await else {
            let _ended_meanwhile = job.process().signal(Signal::SIGKILL).await;
            return Ok(Err(format!("`{command}` did not end within {within:?}")));
        };
        let cause = exit?.cause;
        if cause == ExitCause::Code(0) {
            return Ok(Ok(ProgramOutput {
                command,
                printed,
                is_cut,
            }));
        }
        let last = |text: &str| {
            let last = text.lines().rfind(|line| !line.trim().is_empty());
            last.map(|line| format!(": {}", escape_control(&mask(line.trim()))))
        };
        let words = match last(&self.end_of_log(&format!("{name}.err")).await) {
            Some(words) => words,
            None => last(&printed).unwrap_or_default(),
        };
        Ok(Err(format!("`{command}` failed ({cause}){words}")))
    }

    /// The end of a log, as far as it can be read.
    pub(crate) async fn end_of_log(&self, log: &str) -> String {
        let logs = self.list_dir(&self.logs()).await.unwrap_or_default();
        let length = logs.iter().find(|entry| entry.name == log);
        let length = length.and_then(|entry| entry.bytes).unwrap_or_default();
        let (path, from) = (self.logs().join(log), length.saturating_sub(LOG_TAIL_BYTES));
        let end = self.fetch_from(&path, from, LOG_TAIL_BYTES as usize).await;
        String::from_utf8_lossy(&end.unwrap_or_default()).into_owned()
    }
}
