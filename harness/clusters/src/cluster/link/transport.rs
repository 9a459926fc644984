//! The transport between controller and agent: pipes to a child process, or an SSH channel to another machine.

use std::fmt::Display;
use std::path::PathBuf;
use std::pin::Pin;
use std::process::Stdio;
use std::sync::Arc;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use node::procfs::ProcessTree;
use openssh::Session;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::process::Command;

use crate::agent::AgentOptions;

pub(super) type ToNode = Box<dyn AsyncWrite + Send + Unpin>;
pub(super) type FromNode = Box<dyn AsyncRead + Send + Unpin>;

/// The hint for an agent on another machine that is lost without a reason.
const MACHINE_LOST: &str = "its machine or the network is down, or stalled for longer than the lease: check its console, and raise `lease` if it only \
 stalls; the next trial waits for the node for up to `rejoin_within`";

/// How an agent is started.
#[derive(Debug, Clone)]
pub(in crate::cluster) enum Launch {
    /// As a child of this process.
    Local(PathBuf),
    /// On the machine at the other end of a session, with this command before the agent's own arguments.
    Ssh {
        session: Arc<Session>,
        command: Vec<String>,
    },
}

/// The pipes to an agent, and its process.
pub(super) struct AgentPipes {
    pub(super) stdin: ToNode,
    pub(super) stdout: FromNode,
    pub(super) stderr: FromNode,
    pub(super) process: AgentProcess,
}

/// The process that was started: the guardian, or the SSH channel to it.
pub(super) struct AgentProcess {
    /// Resolves with the exit status of the process.
    ended: Pin<Box<dyn Future<Output = String> + Send>>,
    /// The exit status, once `ended` has resolved.
    status: Option<String>,
    guardian: Option<i32>,
}

impl Launch {
    /// The hint for an agent that does not get ready.
    pub(super) fn late_hint(&self) -> &'static str {
        match self {
            Launch::Local(_) => "this machine is overloaded: run fewer other programs on it",
            Launch::Ssh { .. } => {
                "its machine is overloaded, or its disk or sudo/doas hangs: log in by hand, and check its load and `dmesg`"
            }
        }
    }

    /// The hint for an agent that is lost without a reason.
    pub(super) fn lost_hint(&self) -> &'static str {
        match self {
            Launch::Local(_) => {
                "this machine stalled for longer than the lease: run fewer other programs on it"
            }
            Launch::Ssh { .. } => MACHINE_LOST,
        }
    }

    pub(super) async fn start(&self, options: &AgentOptions) -> Result<AgentPipes, String> {
        match self {
            Launch::Local(program) => here(Command::new(program).args(options.arguments()))
                .map_err(|error| format!("cannot start {}: {error}", program.display())),
            Launch::Ssh { session, command } => {
                let arguments = options.arguments();
                let (program, before) = command.split_first().expect("a command has a program");
                let mut remote = Arc::clone(session).arc_command(program.as_str());
                remote.args(before);
                for argument in &arguments {
                    remote.arg(
                        argument
                            .to_str()
                            .ok_or("the agent's options are not text")?,
                    );
                }
                start_remote(remote)
                    .await
                    .map_err(|error| format!("cannot start the agent: {error}"))
            }
        }
    }
}

fn here(command: &mut Command) -> std::io::Result<AgentPipes> {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let ends = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let guardian = child.id().map(|pid| pid as i32);
    let ended = async move { child.wait().await.map(|status| status.to_string()) };
    Ok(AgentPipes::of(ends, ended, guardian))
}

async fn start_remote(
    mut command: openssh::OwningCommand<Arc<Session>>,
) -> Result<AgentPipes, openssh::Error> {
    let mut child = command
        .stdin(openssh::Stdio::piped())
        .stdout(openssh::Stdio::piped())
        .stderr(openssh::Stdio::piped())
        .spawn()
        .await?;
    let ends = (
        child.stdin().take(),
        child.stdout().take(),
        child.stderr().take(),
    );
    let ended = async move {
        let ended = child.wait().await.map(|status| status.to_string());
        // ssh reports a killed process and a lost connection in the same way.
        ended.map_err(|error| format!("{error}: it was killed, or {MACHINE_LOST}"))
    };
    Ok(AgentPipes::of(ends, ended, None))
}

impl AgentPipes {
    /// Wraps the three pipes, and a future that resolves with the exit status.
    fn of<I, O, E, X>(
        ends: (Option<I>, Option<O>, Option<E>),
        ended: impl Future<Output = Result<String, X>> + Send + 'static,
        guardian: Option<i32>,
    ) -> AgentPipes
    where
        I: AsyncWrite + Send + Unpin + 'static,
        O: AsyncRead + Send + Unpin + 'static,
        E: AsyncRead + Send + Unpin + 'static,
        X: Display,
    {
        let (Some(stdin), Some(stdout), Some(stderr)) = ends else {
            unreachable!("all three were asked for as pipes");
        };
        AgentPipes {
            stdin: Box::new(stdin),
            stdout: Box::new(stdout),
            stderr: Box::new(stderr),
            process: AgentProcess {
                ended: Box::pin(
                    async move { ended.await.unwrap_or_else(|error| error.to_string()) },
                ),
                status: None,
                guardian,
            },
        }
    }
}

impl AgentProcess {
    /// Waits until the process has ended. Cancel-safe.
    pub(super) async fn ended(&mut self) -> String {
        if self.status.is_none() {
            self.status = Some(self.ended.as_mut().await);
        }
        self.status.clone().unwrap_or_default()
    }

    /// The guardian's PID, if it runs on this machine.
    pub(super) fn guardian(&self) -> Option<i32> {
        self.guardian.filter(|_| self.status.is_none())
    }

    /// Kills the agent, so that its guardian undoes its changes. An agent on another machine ends with its connection.
    pub(super) fn kill_agent(&mut self) {
        let Some(guardian) = self.guardian() else {
            self.abandon();
            return;
        };
        let tree = ProcessTree::under(guardian).unwrap_or_default();
        for sample in tree.processes.iter().skip(1) {
            // The process may have just exited.
            let _ended_before = sample.process.signal(Signal::SIGKILL);
        }
    }

    /// Kills the started process. On another machine only the connection is closed.
    pub(super) fn abandon(&mut self) {
        if let Some(guardian) = self.guardian() {
            // The guardian has not been reaped yet, so its PID cannot have been reused.
            let _ended_before = kill(Pid::from_raw(guardian), Signal::SIGKILL);
        } else {
            self.status
                .get_or_insert("the connection was abandoned".to_owned());
            self.ended = Box::pin(std::future::pending());
        }
    }
}
