use std::collections::BTreeMap;
use std::time::Duration;

use nix::sys::signal::Signal;
use tokio::time::timeout;

use super::Node;
use crate::agent::wire::{ExitCause, ProcessGroup, Spawn};
use crate::cluster::error::NodeError;
use crate::terminal::escape_control;

/// The most that is kept of what a program prints, in bytes.
const LONGEST_OUTPUT: usize = 1 << 20;

/// How much of the end of its standard error is searched for its last words, in bytes.
const END_OF_LOG: u64 = 4 << 10;

impl Node {
    /// Runs a program to its end, outside the groups that faults hit, and returns what it printed. `name` is that of its log.
    ///
    /// # Errors
    /// The outer one when this node is lost, the inner one says why the program failed.
    pub async fn run_program(
        &self,
        name: &str,
        argv: &[String],
        env: &BTreeMap<String, String>,
        user: Option<&str>,
        within: Duration,
    ) -> Result<Result<String, String>, NodeError> {
        let spawn = Spawn {
            env: env.clone(),
            user: user.map(str::to_owned),
            ..Spawn::new(name, argv.to_vec(), ProcessGroup::Outside)
        };
        let mut job = match self.run_job(spawn, Vec::new()).await {
            Ok(job) => job,
            Err(NodeError::Refused { reason, .. }) => return Ok(Err(reason)),
            Err(lost) => return Err(lost),
        };
        let command = argv.join(" ");
        let mut printed = String::new();
        let end = async {
            while let Some(line) = job.next_line().await {
                if printed.len() + line.len() < LONGEST_OUTPUT {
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
            return Ok(Ok(printed));
        }
        let last = |text: &str| {
            let last = text.lines().rfind(|line| !line.trim().is_empty());
            last.map(|line| format!(": {}", escape_control(line.trim())))
        };
        let words = match last(&self.end_of_log(&format!("{name}.err")).await) {
            Some(words) => words,
            None => last(&printed).unwrap_or_default(),
        };
        Ok(Err(format!("`{command}` failed ({cause}){words}")))
    }

    /// The end of a log, as far as it can be read.
    async fn end_of_log(&self, log: &str) -> String {
        let logs = self.list_dir(&self.logs()).await.unwrap_or_default();
        let length = logs.iter().find(|one| one.name == log);
        let length = length.and_then(|one| one.bytes).unwrap_or_default();
        let (path, from) = (self.logs().join(log), length.saturating_sub(END_OF_LOG));
        let end = self.fetch_from(&path, from, END_OF_LOG as usize).await;
        String::from_utf8_lossy(&end.unwrap_or_default()).into_owned()
    }
}
