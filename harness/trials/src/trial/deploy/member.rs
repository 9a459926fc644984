//! Prepares, queries and stops one member of the target.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clusters::agent::wire::{ChildReport, ProcessGroup, Spawn};
use clusters::secrets::{SecretValues, mask};
use clusters::{Node, NodeError, Process, ProgramOutput};
use nix::sys::signal::Signal;
use targets::{
    MemberCommand, Membership, Page, PageRequest, Question, Status, StatusError, TargetSpec,
};
use tokio::time::timeout;
use vocab::ids::Role;
use vocab::units::Span;

use super::POLL_TIMEOUT;

/// The timeout for a program that reports a member's status. Some start a virtual machine first.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a member may take to stop after SIGTERM. Then it is killed.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// The timeout for a program that stops a member.
const STOP_PROGRAM_TIMEOUT: Duration = Duration::from_secs(30);

/// The maximum length of an answer in messages.
const MAX_SHOWN_ANSWER: usize = 200;

/// A member of the target, running on its node.
#[derive(Clone)]
pub(in crate::trial) struct Member {
    pub(in crate::trial) process: Process,
    pub(in crate::trial) address: SocketAddr,
    pub(super) target: Arc<TargetSpec>,
    pub(super) plan: Arc<MemberCommand>,
    /// The secrets that `form` printed, which are set once it has run.
    pub(super) formed: Arc<OnceLock<SecretValues>>,
    pub(super) access: super::access::Access,
    pub(super) container: Option<clusters::compose::ContainerView>,
}

/// The answer to a question.
struct MemberAnswer {
    /// The relevant part of the answer, shortened for messages.
    said: String,
    /// The relevant part at its full length.
    whole: String,
    is_yes: bool,
}

/// A status, or why there is none; the outer error is a lost node.
type MemberResult<T> = Result<Result<T, String>, NodeError>;

/// Prepares a member for its start. The inner error says what failed.
pub(super) async fn prepare(
    node: &Node,
    target: &str,
    plan: &MemberCommand,
    within: Duration,
) -> MemberResult<()> {
    for (path, content) in &plan.files {
        // Scripts are made executable.
        let mode = if content.starts_with("#!") {
            0o755
        } else {
            0o644
        };
        let path = node.data().join(path);
        let content = SecretValues::current().fill(content);
        match node.put_file(&path, content.as_bytes(), mode).await {
            Ok(()) => {}
            Err(NodeError::Refused { reason, .. }) => return Ok(Err(reason)),
            Err(lost) => return Err(lost),
        }
    }
    if let Some(user) = &plan.user {
        match node.hand_over(user).await {
            Err(NodeError::Refused { reason, .. }) => return Ok(Err(reason)),
            other => other?,
        }
    }
    if plan.prepare.is_empty() {
        return Ok(Ok(()));
    }
    let name = format!("{target}-prepare");
    let prepared = node.run_program(
        &name,
        &plan.prepare,
        &plan.env,
        plan.user.as_deref(),
        within,
    );
    Ok(prepared.await?.map(drop))
}

impl Member {
    pub(super) async fn start(
        node: &Node,
        address: SocketAddr,
        target: Arc<TargetSpec>,
        plan: MemberCommand,
    ) -> Result<Member, NodeError> {
        let spawn = Spawn {
            env: plan.env.clone(),
            user: plan.user.clone(),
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
            formed: Arc::default(),
            access: Arc::default(),
            container: None,
        })
    }

    pub(in crate::trial) fn node(&self) -> &Node {
        self.process.node()
    }

    /// Queries the member's status. The inner error says why there is none.
    pub(in crate::trial) async fn status(&self) -> MemberResult<Status> {
        Ok(match (self.role_status().await?, &self.plan.term) {
            // Only a leader's term shows an election that was won, and in some systems only the leader knows it.
            (Ok(status), Some(question))
                if status.role == Some(Role::Leader) && !self.awaits_form() =>
            {
                self.term(question).await?.map(|term| Status {
                    term: Some(term),
                    ..status
                })
            }
            (status, _) => status,
        })
    }

    async fn term(&self, question: &Question) -> MemberResult<u64> {
        Ok(self
            .ask(question)
            .await?
            .and_then(|MemberAnswer { said, whole, .. }| {
                let term = question.number(&whole);
                term.ok_or_else(|| {
                    format!("the `term` question found no whole number: {question} said `{said}`")
                })
            }))
    }

    /// Queries the status through the member's protocol and its question about roles.
    async fn role_status(&self) -> MemberResult<Status> {
        let polled = self
            .node()
            .poll(&self.target, self.destination(), POLL_TIMEOUT)
            .await?;
        let status = match polled {
            Ok(status) => status,
            // The member runs, and `form` may be what creates the user.
            Err(StatusError::Denied(_)) if self.awaits_form() => Status {
                role: None,
                term: None,
                ready: true,
                impairment: None,
            },
            Err(error) => return Ok(Err(self.failure(&error, ""))),
        };
        let Some(asked) = self.plan.role.as_ref().filter(|_| !self.awaits_form()) else {
            return Ok(Ok(status));
        };
        let answer = self.ask(&asked.question).await?;
        Ok(answer.map(|answer| Status {
            role: asked.role(&answer.whole, answer.is_yes),
            ..status
        }))
    }

    /// Queries the status during startup, after checking the `ready` question.
    pub(super) async fn first_status(&self) -> MemberResult<Status> {
        if let Err(reason) = self.read_tls_files().await? {
            return Ok(Err(reason));
        }
        if let Some(ready) = &self.plan.ready {
            match self.ask(ready).await? {
                Ok(answer) if answer.is_yes => {}
                Ok(MemberAnswer { said, .. }) => {
                    return Ok(Err(format!("not ready: {ready} said `{said}`")));
                }
                Err(reason) => return Ok(Err(format!("not ready: {reason}"))),
            }
        }
        Ok(self.status().await?.inspect(|_| self.forget_denials()))
    }

    /// Queries the member's group through its protocol.
    pub(super) async fn membership(&self) -> Result<Option<Membership>, NodeError> {
        let (driver, within) = (self.target.target().driver(), Span::from(QUERY_TIMEOUT));
        self.node()
            .membership(driver, self.destination(), within)
            .await
    }

    /// Returns the member's answer to the `group` question, in words that are the same for all members of one group. The
    /// inner error is an answer that cannot mean yes, or the reason why there is none.
    pub(super) async fn group_answer(&self) -> MemberResult<String> {
        let Some(question) = &self.plan.group else {
            return Ok(Err("the target does not define this check".to_owned()));
        };
        let has_test =
            question.is.is_some() || question.matches.is_some() || question.status.is_some();
        Ok(self.ask(question).await?.and_then(|answer| {
            let said = if answer.said == answer.whole || answer.whole.is_empty() {
                format!("said `{}`", answer.said)
            } else {
                let checksum = crc32fast::hash(answer.whole.as_bytes());
                format!("said `{}…` (checksum {checksum:08x})", answer.said)
            };
            match (has_test, answer.is_yes) {
                (true, true) => Ok("said yes".to_owned()),
                (true, false) => Err(format!("{said}, which means no")),
                (false, _) if answer.whole.is_empty() => Err("said nothing".to_owned()),
                (false, _) => Ok(said),
            }
        }))
    }

    /// Makes the agent watch the member's child processes. The member must be ready, because a script may first run a
    /// temporary server to prepare or recover the data.
    pub(super) async fn watch_children(&self) -> Result<(), NodeError> {
        self.node()
            .watch_children(self.process.id(), self.address)
            .await
    }

    /// Returns the report on the member's child processes. After a fault has restarted the member, they are watched
    /// again as soon as it is ready.
    pub(in crate::trial) async fn children(&self) -> Result<ChildReport, NodeError> {
        let report = self.node().children(self.process.id()).await?;
        if !report.is_watching
            && self.process.exit().is_none()
            && self.first_status().await?.is_ok_and(|status| status.ready)
        {
            self.watch_children().await?;
        }
        Ok(report)
    }

    /// Returns whether a status request to the member times out after `time`.
    pub(in crate::trial) async fn is_silent_for(&self, time: Span) -> bool {
        let polled = self
            .node()
            .poll(&self.target, self.destination(), time)
            .await;
        matches!(polled, Ok(Err(StatusError::TimedOut(_))))
    }

    /// Returns a hint if the member listens, but not on the address or in the way that clients use.
    pub(super) async fn listening_hint(&self) -> Result<Option<String>, NodeError> {
        let listeners = self.node().listeners(self.process.id()).await?;
        if let Some(hint) = misplaced(&listeners, self.address) {
            return Ok(Some(hint));
        }
        // A server that expects TLS just hangs up on anything else.
        let may_need_tls = !listeners.is_empty()
            && self.plan.tls.is_none()
            && matches!(*self.target, TargetSpec::Command(_))
            && self
                .node()
                .poll(&self.target, self.destination(), POLL_TIMEOUT)
                .await?
                .is_err();
        Ok(may_need_tls.then(|| "if it expects TLS, add `tls: {ca: FILE}`".to_owned()))
    }

    /// Describes the member's answer to each question in its description.
    pub(in crate::trial) async fn answers(&self) -> Result<Vec<String>, NodeError> {
        let mut answers = Vec::new();
        if let Some(question) = &self.plan.ready {
            answers.push(match self.ask(question).await? {
                Ok(MemberAnswer { said, is_yes, .. }) => {
                    let means = if is_yes { "yes" } else { "no" };
                    format!("ready: {means}, {question} said `{said}`")
                }
                Err(reason) => format!("ready: no answer, {reason}"),
            });
        }
        if let Some(role) = &self.plan.role {
            let question = &role.question;
            answers.push(match self.ask(question).await? {
                Ok(MemberAnswer {
                    said,
                    whole,
                    is_yes,
                }) => {
                    let said = Vec::from_iter(said.split_whitespace()).join(" ");
                    format!(
                        "{}, {question} said `{said}`",
                        role.describe(&whole, is_yes)
                    )
                }
                Err(reason) => format!("{}: no answer, {reason}", role.field()),
            });
        }
        if let Some(question) = &self.plan.term {
            answers.push(match self.term(question).await? {
                Ok(term) => format!("term: {term}"),
                Err(reason) => format!("term: no answer, {reason}"),
            });
        }
        if let Some(metrics) = self.metrics() {
            match self.say(&metrics.source()).await? {
                Ok(said) => {
                    answers.extend(metrics.read(&said).map(|(name, _, all)| {
                        match all.map(|all| all.sum()) {
                            Some(value) => format!("metrics: {name} is {value}"),
                            None => format!("metrics: {name} is not in the answer"),
                        }
                    }));
                }
                Err(reason) => answers.push(format!("metrics: no answer, {reason}")),
            }
        }
        Ok(answers)
    }

    pub(in crate::trial) fn metrics(&self) -> Option<&targets::OwnMetrics> {
        self.plan.metrics.as_ref()
    }

    /// Returns the raw output of a question's source.
    pub(in crate::trial) async fn say(&self, question: &Question) -> MemberResult<String> {
        Ok(match (&question.http, &question.text) {
            (Some(url), _) => self.page(url, question).await?.map(|page| page.body),
            (None, Some(text)) => Ok(text.clone()),
            (None, None) => self
                .run("status", &question.command, Span::from(QUERY_TIMEOUT))
                .await?
                .and_then(|output| output.whole().map(str::to_owned)),
        })
    }

    async fn page(&self, url: &str, question: &Question) -> MemberResult<Page> {
        let secrets = self.secrets();
        let mut request = PageRequest {
            url: secrets.fill_url(url),
            headers: question.headers.clone(),
            accepts_any_status: question.status.is_some(),
            ..PageRequest::default()
        };
        self.authorize(&mut request);
        secrets.fill_all(request.headers.values_mut());
        let page = self.node().get_page(request, POLL_TIMEOUT).await?;
        Ok(page.map_err(|error| self.failure(&error, &format!("{url}: "))))
    }

    async fn ask(&self, question: &Question) -> MemberResult<MemberAnswer> {
        let said = match (&question.http, question.status) {
            (Some(url), Some(wanted)) => match self.page(url, question).await? {
                Ok(page) if page.status != wanted => {
                    return Ok(Ok(MemberAnswer {
                        said: format!("status {}", page.status),
                        whole: String::new(),
                        is_yes: false,
                    }));
                }
                page => page.map(|page| page.body),
            },
            _ => self.say(question).await?,
        };
        let answer = said.and_then(|said| question.answer(&said));
        Ok(answer.map(|answer| MemberAnswer {
            is_yes: question.is_yes(&answer),
            said: mask(&answer).chars().take(MAX_SHOWN_ANSWER).collect(),
            whole: answer,
        }))
    }

    /// Runs a program of the member's description on its node.
    pub(super) async fn run(
        &self,
        purpose: &str,
        argv: &[String],
        within: Span,
    ) -> MemberResult<ProgramOutput> {
        let name = format!("{}-{purpose}", self.process.name());
        let (mut argv, mut env) = (argv.to_vec(), self.plan.env.clone());
        // The node resolves the other secrets, after it has saved the command for its messages.
        if let Some(secrets) = self.formed.get() {
            secrets.fill_all(argv.iter_mut().chain(env.values_mut()));
        }
        self.node()
            .run_program(
                &name,
                &argv,
                &env,
                self.plan.user.as_deref(),
                within.duration(),
            )
            .await
    }

    /// Stops the member with its `stop` command, or with signals if it has none or the command fails.
    pub(super) async fn stop(&self) {
        if !self.plan.stop.is_empty() && self.process.exit().is_none() {
            let within = Span::from(STOP_PROGRAM_TIMEOUT);
            let stopped = self.run("stop", &self.plan.stop, within).await;
            if matches!(stopped, Ok(Ok(_))) {
                let _late = timeout(STOP_TIMEOUT, self.process.wait()).await;
            }
        }
        if self.target.target().is_killed_at_end() {
            let _ended = self.process.signal(Signal::SIGKILL).await;
        }
        stop(&self.process).await;
        // The next trial tries again, and reports a failure.
        let _survivors = self.node().end_leftovers(STOP_TIMEOUT).await;
    }
}

/// Stops a process: SIGTERM first, then SIGKILL.
pub(in crate::trial) async fn stop(process: &Process) {
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        // A stopped process handles signals only after SIGCONT. An error means that it has ended or its node is lost.
        let _ended = process.signal(Signal::SIGCONT).await;
        let _ended = process.signal(signal).await;
        if timeout(STOP_TIMEOUT, process.wait()).await.is_ok() {
            return;
        }
    }
}

/// Describes the mismatch if none of `listeners` serves `address`.
fn misplaced(listeners: &[SocketAddr], address: SocketAddr) -> Option<String> {
    let at_port = || {
        listeners
            .iter()
            .filter(|listener| listener.port() == address.port())
    };
    let is_reached =
        |listener: &SocketAddr| listener.ip().is_unspecified() || listener.ip() == address.ip();
    if listeners.is_empty() || at_port().any(is_reached) {
        return None;
    }
    let remedy = match at_port().next() {
        Some(_) => "have it listen on `{address}`",
        None => "unless it is still starting, have it listen on `{port}`, or correct `port`",
    };
    let listeners: Vec<String> = listeners.iter().map(SocketAddr::to_string).collect();
    Some(format!(
        "it listens at {}, but clients connect to {address}: {remedy}",
        listeners.join(" and ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_listen_address_gets_a_hint() {
        let told = |listener: &str| {
            misplaced(&[listener.parse().unwrap()], "10.0.0.1:80".parse().unwrap())
        };
        assert_eq!(
            told("127.0.0.1:80").unwrap(),
            "it listens at 127.0.0.1:80, but clients connect to 10.0.0.1:80: have it listen on `{address}`"
        );
        assert!(told("0.0.0.0:81").unwrap().ends_with("or correct `port`"));
        assert_eq!((told("0.0.0.0:80"), told("10.0.0.1:80")), (None, None));
    }
}
