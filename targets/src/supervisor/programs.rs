use std::convert::Infallible;
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use nix::sys::prctl;
use nix::sys::signal::{SigHandler, Signal, signal};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use super::SupervisorError;

/// One of several programs of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberService {
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<String>,
    /// The address on which the program listens once it has started.
    pub(crate) address: SocketAddr,
}

/// Starts each service once the previous one is listening, and waits until any of them exits.
pub(super) async fn run_in_turn(services: &[MemberService]) -> Result<Infallible, SupervisorError> {
    let Some((first, later)) = services.split_first() else {
        return std::future::pending().await;
    };
    let program = SupervisedProgram::start(
        &first.program.to_string_lossy(),
        &first.program,
        &first.arguments,
        Path::new("."),
    )?;
    let later = async {
        until_listening(first.address).await;
        Box::pin(run_in_turn(later)).await
    };
    tokio::select! {
        ended = program.watch(|_| Ok(())) => ended,
        ended = later => ended,
    }
}

pub(super) async fn until_listening(address: SocketAddr) {
    while TcpStream::connect(address).await.is_err() {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// A running child process of the supervisor.
#[derive(Debug)]
pub(super) struct SupervisedProgram {
    name: String,
    process: Child,
}

impl SupervisedProgram {
    /// Starts the program in `directory`. It ends with the supervisor.
    pub(super) fn start(
        name: &str,
        program: &Path,
        arguments: &[String],
        directory: &Path,
    ) -> Result<SupervisedProgram, SupervisorError> {
        let mut command = Command::new(program);
        command
            .args(arguments)
            .current_dir(directory)
            .stdin(Stdio::null())
            .stderr(Stdio::piped())
            .kill_on_drop(true);
        // SAFETY: between fork and exec only system calls are made.
        unsafe {
            command.pre_exec(|| {
                // Otherwise the C++ artifact dies when it answers a client that was stopped at the end of the load.
                signal(Signal::SIGPIPE, SigHandler::SigIgn)?;
                Ok(prctl::set_pdeathsig(Signal::SIGKILL)?)
            });
        }
        let process = command.spawn();
        let process = process.map_err(SupervisorError::system(format!(
            "start {}",
            program.display()
        )))?;
        let name = name.to_owned();
        Ok(SupervisedProgram { name, process })
    }

    /// Waits for the program to exit. Each line of its standard error is forwarded and passed to `said`, which can
    /// abort with an error.
    pub(super) async fn watch(
        mut self,
        mut said: impl FnMut(&str) -> Result<(), SupervisorError>,
    ) -> Result<Infallible, SupervisorError> {
        let log = self
            .process
            .stderr
            .take()
            .expect("it was asked to be a pipe");
        let mut log = BufReader::new(log);
        let (mut line, mut complaint) = (Vec::new(), ExitMessage::default());
        // Treat a read error as the end of the output.
        while log.read_until(b'\n', &mut line).await.unwrap_or_default() > 0 {
            // A full disk must not end the replica.
            let _full = io::stderr().write_all(&line);
            let text = String::from_utf8_lossy(&line);
            complaint.note(text.trim_end());
            said(&text)?;
            line.clear();
        }
        let status = self.process.wait().await;
        Err(SupervisorError::Ended {
            program: self.name.clone(),
            status: status.map_err(SupervisorError::system(format!("wait for {}", self.name)))?,
            complaint: complaint.0,
        })
    }
}

/// A program's own explanation of its exit, which is the first line of a Go crash or otherwise its last line of output.
#[derive(Debug, Default)]
struct ExitMessage(String);

impl ExitMessage {
    fn note(&mut self, line: &str) {
        let is_crash = |line: &str| line.starts_with("panic:") || line.starts_with("fatal error:");
        if !is_crash(&self.0) && !line.is_empty() {
            line.clone_into(&mut self.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_program_survives_a_broken_pipe() {
        let script = ["-c", "kill -PIPE $$; echo alive >&2; exit 3"].map(str::to_owned);
        let program = SupervisedProgram::start("sh", "sh".as_ref(), &script, ".".as_ref()).unwrap();
        let Err(ended) = program.watch(|_| Ok(())).await;
        assert_eq!(ended.to_string(), "sh has ended (exit status: 3): alive");
    }

    #[test]
    fn reports_the_first_line_of_a_crash() {
        let said = |lines: &[&str]| {
            let mut complaint = ExitMessage::default();
            lines.iter().for_each(|line| complaint.note(line));
            complaint.0
        };
        let crash = "panic: runtime error: index out of range [209715201] with length 209715200";
        assert_eq!(
            said(&["Starting", crash, "", "goroutine 7 [running]:"]),
            crash
        );
        assert_eq!(
            said(&["Starting", "Error connecting to replica 0", ""]),
            "Error connecting to replica 0"
        );
    }
}
