//! Starts helper processes and communicates with them.

use std::ffi::OsString;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use node::identity::ProcessId;
use node::journal::Undo;
use serde::Serialize;
use serde::de::DeserializeOwned;
use vocab::io::uninterrupted;

use crate::applied::AppliedChanges;
use crate::error::FaultError;

/// The program that runs helpers, with the arguments that precede the helper's verb.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HelperProgram {
    program: PathBuf,
    arguments: Vec<OsString>,
}

impl HelperProgram {
    /// Uses the current executable, which must dispatch the verbs of [`crate::helpers`].
    pub fn current_exe() -> HelperProgram {
        HelperProgram::new("/proc/self/exe", [])
    }

    /// Uses another program, with the arguments that come before the verb.
    pub fn new(
        program: impl Into<PathBuf>,
        arguments: impl IntoIterator<Item = OsString>,
    ) -> HelperProgram {
        HelperProgram {
            program: program.into(),
            arguments: arguments.into_iter().collect(),
        }
    }

    /// The command that starts helper `verb`.
    pub(crate) fn command(&self, verb: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).arg(verb);
        command
    }
}

/// A helper that was started; it ends when this value is dropped.
#[derive(Debug)]
pub(crate) struct HelperProcess {
    verb: &'static str,
    child: Child,
    stdin: Option<ChildStdin>,
    stdout: BufReader<ChildStdout>,
}

/// How long a helper may take to reply. This is generous, because the machine may be heavily loaded.
pub(crate) const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

impl HelperProcess {
    /// Starts `command` as helper `verb`; it changes nothing until it gets its job.
    pub(crate) fn start(verb: &'static str, mut command: Command) -> Result<Self, FaultError> {
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().map_err(|source| FaultError::Helper {
            verb,
            reason: format!("cannot be started: {source}"),
        })?;
        let (stdin, stdout) = (child.stdin.take(), child.stdout.take());
        Ok(HelperProcess {
            verb,
            child,
            stdin,
            stdout: BufReader::new(stdout.expect("stdout was asked to be a pipe")),
        })
    }

    /// Like `start`, but journals an undo that kills the helper before it gets its job.
    pub(crate) fn start_journaled(
        verb: &'static str,
        command: Command,
        applied: &mut AppliedChanges,
    ) -> Result<Self, FaultError> {
        let helper = HelperProcess::start(verb, command)?;
        applied.note(Undo::Kill {
            process: helper.id()?,
        })?;
        Ok(helper)
    }

    pub(crate) fn id(&self) -> Result<ProcessId, FaultError> {
        let found = ProcessId::of(self.child.id() as i32).map_err(|error| error.to_string());
        let found = found.and_then(|id| id.ok_or_else(|| "has ended immediately".to_owned()));
        found.map_err(|reason| self.failed(reason))
    }

    /// Sends the job or a later command, waits until it is in effect, and returns the helper's state.
    pub(crate) fn send_order<State: DeserializeOwned>(
        &mut self,
        order: &impl Serialize,
    ) -> Result<State, FaultError> {
        self.send_order_within(order, REPLY_TIMEOUT)
    }

    /// Like `send_order`, but with a custom timeout.
    pub(crate) fn send_order_within<State: DeserializeOwned>(
        &mut self,
        order: &impl Serialize,
        patience: Duration,
    ) -> Result<State, FaultError> {
        let line = serde_json::to_string(order).map_err(|error| self.failed(error.to_string()))?;
        let sent = self.stdin.as_mut().map(|stdin| writeln!(stdin, "{line}"));
        if !matches!(sent, Some(Ok(()))) {
            return Err(self.ended_early());
        }
        if !self.has_answer(patience) {
            return Err(self.failed(format!("does not answer within {} s", patience.as_secs())));
        }
        let mut answer = String::new();
        match self.stdout.read_line(&mut answer) {
            Ok(0) | Err(_) => Err(self.ended_early()),
            Ok(_) => serde_json::from_str(&answer)
                .map_err(|error| self.failed(format!("answered `{}`: {error}", answer.trim()))),
        }
    }

    /// The helper's state now.
    pub(crate) fn state<State: DeserializeOwned>(&mut self) -> Result<State, FaultError> {
        // A helper replies with its state to any line that is not a command.
        self.send_order(&"state")
    }

    /// Stops the helper and waits for it to exit, ignoring its exit status.
    pub(crate) fn end(&mut self) {
        drop(self.stdin.take());
        let deadline = Instant::now() + REPLY_TIMEOUT;
        // An error means that somebody else has reaped it.
        while matches!(self.child.try_wait(), Ok(None)) {
            if Instant::now() > deadline {
                let _ = self.child.kill();
                let _ = self.child.wait();
                return;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    fn has_answer(&self, patience: Duration) -> bool {
        let start = Instant::now();
        let stdout = self.stdout.get_ref().as_fd();
        let ready = uninterrupted(|| {
            let left = patience.saturating_sub(start.elapsed());
            let timeout = PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX);
            Ok(poll(
                &mut [PollFd::new(stdout, PollFlags::POLLIN)],
                timeout,
            )?)
        });
        ready.is_ok_and(|ready| ready > 0)
    }

    fn ended_early(&mut self) -> FaultError {
        self.end();
        let mut said = String::new();
        if let Some(mut stderr) = self.child.stderr.take() {
            // If stderr cannot be read, the message omits it.
            let _ = stderr.read_to_string(&mut said);
        }
        self.failed(match said.trim() {
            "" => "has ended".to_owned(),
            said => format!("has ended: {said}"),
        })
    }

    fn failed(&self, reason: String) -> FaultError {
        FaultError::Helper {
            verb: self.verb,
            reason,
        }
    }
}

impl Drop for HelperProcess {
    fn drop(&mut self) {
        self.end();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{RecvTimeoutError, channel};

    use super::*;

    /// An agent gets SIGCHLD whenever a program of another fault ends.
    #[test]
    fn signals_neither_end_nor_prolong_the_wait_for_an_answer() {
        let mut command = Command::new("sh");
        command.args(["-c", "read job; sleep 0.2; echo 7; cat >/dev/null"]);
        let mut helper = HelperProcess::start("slow", command).unwrap();
        extern "C" fn ignore(_: libc::c_int) {}
        // SAFETY: the handler does nothing, and nothing else uses this signal.
        let waiter = unsafe {
            libc::signal(libc::SIGURG, ignore as *const () as libc::sighandler_t);
            libc::pthread_self()
        };
        let (go_on, stopped) = channel::<()>();
        let signals = std::thread::spawn(move || {
            while stopped.recv_timeout(Duration::from_millis(5)) == Err(RecvTimeoutError::Timeout) {
                // SAFETY: that thread waits for this one.
                unsafe { libc::pthread_kill(waiter, libc::SIGURG) };
            }
        });
        let answered = helper.state::<u8>();
        let unanswered = helper.send_order_within::<u8>(&"more", Duration::from_millis(100));
        drop(go_on);
        signals.join().unwrap();
        assert_eq!(answered.unwrap(), 7);
        let error = unanswered.unwrap_err().to_string();
        assert!(error.contains("does not answer"), "{error}");
    }
}
