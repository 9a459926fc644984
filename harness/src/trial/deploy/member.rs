//! One member of the target: what comes before its start, what it says of itself, and its end.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::Signal;
use targets::{MemberCommand, Question, Status, TargetSpec};
use tokio::time::timeout;
use vocab::ids::Role;
use vocab::units::Span;

use super::POLL_WITHIN;
use crate::agent::wire::{ProcessGroup, Spawn};
use crate::cluster::{Node, NodeError, Process};

/// How long a program may take that tells the status of a member. Some start a virtual machine first.
const ASK_WITHIN: Duration = Duration::from_secs(5);

/// How long a member may take to stop after SIGTERM. Then it is killed.
pub(super) const STOP_WITHIN: Duration = Duration::from_secs(3);

/// How long a program may take that stops a member.
const STOP_PROGRAM_WITHIN: Duration = Duration::from_secs(30);

/// The most of an answer that is shown.
const SHOWN_ANSWER: usize = 200;

/// A member of the target, running on its node.
#[derive(Clone)]
pub(in crate::trial) struct Member {
    pub(in crate::trial) process: Process,
    pub(in crate::trial) address: SocketAddr,
    pub(super) target: Arc<TargetSpec>,
    pub(super) plan: Arc<MemberCommand>,
}

/// The answer to a question.
struct MemberAnswer {
    /// The part of it that counts, for messages.
    said: String,
    is_yes: bool,
}

/// A status, or why there is none; the outer error is a lost node.
type MemberResult<T> = Result<Result<T, String>, NodeError>;

/// Does what comes before the start of a member. The inner error says what failed.
pub(super) async fn prepare(
    node: &Node,
    target: &str,
    plan: &MemberCommand,
    within: Duration,
) -> MemberResult<()> {
    for (path, content) in &plan.files {
        // A script is to be started like a program.
        let mode = if content.starts_with("#!") {
            0o755
        } else {
            0o644
        };
        let path = node.data().join(path);
        match node.put_file(&path, content.as_bytes(), mode).await {
            Ok(()) => {}
            Err(NodeError::Refused { reason, .. }) => return Ok(Err(reason)),
            Err(lost) => return Err(lost),
        }
    }
    if plan.prepare.is_empty() {
        return Ok(Ok(()));
    }
    let name = format!("{target}-prepare");
    let prepared = node.run_program(&name, &plan.prepare, &plan.env, within);
    Ok(prepared.await?.map(drop))
}

impl Member {
    /// Starts it.
    pub(super) async fn start(
        node: &Node,
        address: SocketAddr,
        target: Arc<TargetSpec>,
        plan: MemberCommand,
    ) -> Result<Member, NodeError> {
        let spawn = Spawn {
            env: plan.env.clone(),
            ..Spawn::new(
                target.target().name(),
                plan.argv.clone(),
                ProcessGroup::Server,
            )
        };
        Ok(Member {
            process: node.spawn(spawn).await?,
            address,
            target,
            plan: Arc::new(plan),
        })
    }

    pub(in crate::trial) fn node(&self) -> &Node {
        self.process.node()
    }

    /// Asks it for its status. The inner error says why it has none.
    pub(in crate::trial) async fn status(&self) -> MemberResult<Status> {
        let polled = self
            .node()
            .poll(&self.target, self.address, POLL_WITHIN)
            .await?;
        let status = match polled {
            Ok(status) => status,
            Err(error) => return Ok(Err(error.to_string())),
        };
        let Some(leader) = &self.plan.leader else {
            return Ok(Ok(status));
        };
        let role = |answer: MemberAnswer| match answer.is_yes {
            true => Role::Leader,
            false => Role::Follower,
        };
        let answer = self.ask(leader).await?;
        Ok(answer.map(|answer| Status {
            role: Some(role(answer)),
            ..status
        }))
    }

    /// The same while it starts: without an error it is ready.
    pub(super) async fn first_status(&self) -> MemberResult<Status> {
        if let Some(ready) = &self.plan.ready {
            match self.ask(ready).await? {
                Ok(answer) if answer.is_yes => {}
                Ok(MemberAnswer { said, .. }) => {
                    return Ok(Err(format!("not ready: {ready} said `{said}`")));
                }
                Err(reason) => return Ok(Err(format!("not ready: {reason}"))),
            }
        }
        self.status().await
    }

    /// What it answers to each question of its description, in words.
    pub(in crate::trial) async fn answers(&self) -> Result<Vec<String>, NodeError> {
        let mut answers = Vec::new();
        for (asked, question) in [("ready", &self.plan.ready), ("leader", &self.plan.leader)] {
            if let Some(question) = question {
                answers.push(match self.ask(question).await? {
                    Ok(MemberAnswer { said, is_yes }) => {
                        let means = if is_yes { "yes" } else { "no" };
                        format!("{asked}: {means}, {question} said `{said}`")
                    }
                    Err(reason) => format!("{asked}: no answer, {reason}"),
                });
            }
        }
        Ok(answers)
    }

    async fn ask(&self, question: &Question) -> MemberResult<MemberAnswer> {
        let said = match (&question.http, &question.text) {
            (Some(url), _) => {
                let page = self.node().get_page(url, POLL_WITHIN).await?;
                page.map_err(|error| format!("{url}: {error}"))
            }
            (None, Some(text)) => Ok(text.clone()),
            (None, None) => {
                self.run("status", &question.command, Span::from(ASK_WITHIN))
                    .await?
            }
        };
        let answer = said.and_then(|said| question.answer(&said));
        Ok(answer.map(|answer| MemberAnswer {
            is_yes: question.is_yes(&answer),
            said: answer.chars().take(SHOWN_ANSWER).collect(),
        }))
    }

    /// Runs a program of the member's description on its node.
    pub(super) async fn run(
        &self,
        purpose: &str,
        argv: &[String],
        within: Span,
    ) -> MemberResult<String> {
        let name = format!("{}-{purpose}", self.process.name());
        let (node, env) = (self.node(), &self.plan.env);
        node.run_program(&name, argv, env, within.duration()).await
    }

    /// Stops it as its description says, and otherwise, or if that fails, by signals.
    pub(super) async fn stop(&self) {
        if !self.plan.stop.is_empty() && self.process.exit().is_none() {
            let within = Span::from(STOP_PROGRAM_WITHIN);
            let stopped = self.run("stop", &self.plan.stop, within).await;
            if matches!(stopped, Ok(Ok(_))) {
                let _late = timeout(STOP_WITHIN, self.process.wait()).await;
            }
        }
        stop(&self.process).await;
    }
}

/// Stops a process: SIGTERM first, then SIGKILL.
pub(in crate::trial) async fn stop(process: &Process) {
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        // A stopped process handles signals only after SIGCONT. An error means that it has ended or its node is lost.
        let _ended = process.signal(Signal::SIGCONT).await;
        let _ended = process.signal(signal).await;
        if timeout(STOP_WITHIN, process.wait()).await.is_ok() {
            return;
        }
    }
}
