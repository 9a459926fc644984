mod faults;
mod files;
mod firewall;
mod process_tree;
mod programs;
mod uploads;

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::Signal;
use targets::{Status, StatusError, TargetSpec};
use tokio::sync::{OnceCell, watch};
use vocab::ids::NodeName;
use vocab::time::Monotonic;
use vocab::units::Span;

use super::clock::ClockOffset;
use super::error::NodeError;
use super::link::{AgentLink, Ending, ProcessSink};
use super::process::{Job, Process};
use crate::agent::wire::{
    AgentRequest, AgentResponse, MAX_PAYLOAD, NodeRequirements, Observe, Prepared, ProcessNumber,
    Spawn, StdoutTarget,
};
use crate::secrets::SecretValues;

pub use faults::InjectionTimes;
pub use programs::ProgramOutput;

/// How long an agent may take for a quick request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// How long an agent may take to prepare its node or to undo its changes.
const SLOW_REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// How long formatting a device may take. It writes all inode tables and the journal, gigabytes on a large device.
const FORMAT_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// A handle to a node's agent. Clones refer to the same node.
#[derive(Clone)]
pub struct Node {
    link: AgentLink,
    identity: Arc<Identity>,
    cached_facts: Arc<OnceCell<node::facts::Facts>>,
}

/// The properties of a node that never change.
pub(super) struct Identity {
    pub(super) name: NodeName,
    pub(super) kind: NodeKind,
    pub(super) address: IpAddr,
    /// The agent's PID, if it runs on this machine.
    pub(super) agent_pid: Option<i32>,
    pub(super) dir: PathBuf,
    /// The path of depbench on the node.
    pub(super) program: PathBuf,
    /// Changes once, when the agent's process has ended.
    pub(super) ended: watch::Receiver<Ending>,
}

/// The purpose of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeKind {
    /// Runs a member of the target.
    Server,
    /// Generates the load.
    Client,
    /// Routes between the others; the injection site of network faults.
    Hub,
}

impl std::fmt::Display for NodeKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            NodeKind::Server => "server",
            NodeKind::Client => "client",
            NodeKind::Hub => "hub",
        })
    }
}

impl Node {
    pub(super) fn new(link: AgentLink, identity: Identity) -> Node {
        Node {
            link,
            identity: Arc::new(identity),
            cached_facts: Arc::default(),
        }
    }

    /// The name by which experiments and results refer to the node.
    pub fn name(&self) -> &NodeName {
        &self.identity.name
    }

    /// Returns whether the node is a server, a client or the hub.
    pub fn kind(&self) -> NodeKind {
        self.identity.kind
    }

    /// The address at which other nodes reach it.
    pub fn address(&self) -> IpAddr {
        self.identity.address
    }

    /// Returns the agent's PID in the controller's namespace, if the agent runs on this machine.
    pub fn agent_pid(&self) -> Option<i32> {
        self.identity.agent_pid
    }

    /// The depbench program on the node.
    pub fn program(&self) -> &Path {
        &self.identity.program
    }

    /// Returns the data directory on the node's disk. It starts empty, and its path differs on every node.
    pub fn data(&self) -> PathBuf {
        crate::agent::data_dir(&self.identity.dir)
    }

    /// Returns the log directory on the node.
    pub fn logs(&self) -> PathBuf {
        crate::agent::logs_dir(&self.identity.dir)
    }

    /// Returns the reason why the agent was lost, or `None` while it is connected.
    pub fn lost(&self) -> Option<String> {
        self.link.lost().borrow().clone()
    }

    /// Resolves with the reason once the agent is lost.
    pub async fn until_lost(&self) -> String {
        let mut lost = self.link.lost();
        match lost.wait_for(Option::is_some).await {
            Ok(reason) => reason.clone().unwrap_or_default(),
            Err(_) => "its connection is closed".to_owned(),
        }
    }

    /// Queries the node's properties and capabilities.
    ///
    /// # Errors
    /// Fails if the agent is lost, like every request to a node.
    pub async fn facts(&self) -> Result<node::facts::Facts, NodeError> {
        match self.ask(AgentRequest::Facts, REQUEST_TIMEOUT).await? {
            AgentResponse::Facts(facts) => Ok(*facts),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Like [`Node::facts`], but only the first call costs a round trip. The facts do not change once the node is
    /// prepared.
    pub(super) async fn cached_facts(&self) -> Result<node::facts::Facts, NodeError> {
        self.cached_facts
            .get_or_try_init(|| self.facts())
            .await
            .cloned()
    }

    pub(super) async fn prepare(&self, prepare: NodeRequirements) -> Result<Prepared, NodeError> {
        let device = prepare.disk.formatted().map(Path::to_owned);
        let within = device
            .as_ref()
            .map_or(SLOW_REQUEST_TIMEOUT, |_| FORMAT_TIMEOUT);
        match (self.ask(AgentRequest::Prepare(prepare), within).await, device) {
            (Ok(AgentResponse::Prepared(prepared)), _) => Ok(prepared),
            (Ok(other), _) => Err(self.unexpected_response(&other)),
            (Err(NodeError::Slow { .. }), Some(device)) => Err(self.refused(format!(
                "formatting {} took longer than {} minutes, although the agent still responds: the device is too large or \
                 stalls (see `dmesg` there); format a partition of it instead",
                device.display(),
                within.as_secs() / 60
            ))),
            (Err(error), _) => Err(error),
        }
    }

    pub(super) async fn adopt(&self, pid: i32) -> Result<Prepared, NodeError> {
        match self
            .ask(AgentRequest::Adopt { pid }, SLOW_REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Prepared(prepared) => Ok(prepared),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Starts a process.
    ///
    /// # Errors
    /// Fails if the program cannot be started.
    pub async fn spawn(&self, spawn: Spawn) -> Result<Process, NodeError> {
        let output = match spawn.output {
            StdoutTarget::Stream => StdoutTarget::Log,
            log => log,
        };
        let spawn = Spawn { output, ..spawn };
        Ok(self.start(spawn, Vec::new()).await?.0)
    }

    /// Starts a process whose standard input is `input` and whose standard output comes back line by line. Its lines
    /// must be read: when a few hundred kilobytes wait unread, everything else from this node waits with them.
    ///
    /// # Errors
    /// Fails if the program cannot be started, or `input` is longer than one frame's payload.
    pub async fn run_job(&self, spawn: Spawn, input: Vec<u8>) -> Result<Job, NodeError> {
        let input = self.content_with_own_paths(input);
        if input.len() > MAX_PAYLOAD {
            let reason = format!(
                "{} bytes of standard input, expected at most {MAX_PAYLOAD}",
                input.len()
            );
            return Err(self.refused(reason));
        }
        let spawn = Spawn {
            output: StdoutTarget::Stream,
            ..spawn
        };
        let (process, output) = self.start(spawn, input).await?;
        Ok(Job::new(process, output))
    }

    /// Signals a process and its process group.
    ///
    /// # Errors
    /// Fails if the process has exited.
    pub async fn signal(&self, process: ProcessNumber, signal: Signal) -> Result<(), NodeError> {
        let signal = signal as i32;
        self.done(AgentRequest::Signal { process, signal }, REQUEST_TIMEOUT)
            .await
    }

    /// Asks the member of `target` that serves clients at `address` for its status, from this node.
    ///
    /// # Errors
    /// The outer error means that this node is lost, and the inner error that the member did not answer.
    pub async fn poll(
        &self,
        target: &TargetSpec,
        member: workloads::Destination,
        within: Span,
    ) -> Result<Result<Status, StatusError>, NodeError> {
        let request = AgentRequest::Poll {
            target: target.clone(),
            member,
            within,
        };
        match self
            .ask(request, within.duration() + REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Polled(status) => Ok(status),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Queries a member's group from this node. Returns `None` if the member does not report it.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn membership(
        &self,
        driver: workloads::DriverKind,
        member: workloads::Destination,
        within: Span,
    ) -> Result<Option<targets::Membership>, NodeError> {
        let request = AgentRequest::Membership {
            driver,
            member,
            within,
        };
        match self
            .ask(request, within.duration() + REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Membership(membership) => Ok(membership),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Fetches a member's status page from this node.
    ///
    /// # Errors
    /// The outer error means that this node is lost, and the inner error that the page could not be fetched.
    pub async fn get_page(
        &self,
        page: targets::PageRequest,
        within: Span,
    ) -> Result<Result<targets::Page, StatusError>, NodeError> {
        let request = AgentRequest::GetPage { page, within };
        match self
            .ask(request, within.duration() + REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Page(page) => Ok(page),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Queries the waits and alerts of a DepFast member from this node.
    ///
    /// # Errors
    /// The outer error means that this node is lost, and the inner error that the member did not report them.
    pub async fn waits(
        &self,
        address: std::net::SocketAddr,
        within: Span,
    ) -> Result<Result<targets::Waits, StatusError>, NodeError> {
        let request = AgentRequest::Waits { address, within };
        match self
            .ask(request, within.duration() + REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Waits(waits) => Ok(waits),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Makes the node report its usage at this interval from now on, as events of the cluster.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn sample(&self, every: Span) -> Result<(), NodeError> {
        let request = AgentRequest::Sample {
            every,
            canary: false,
            observe: None,
        };
        self.done(request, REQUEST_TIMEOUT).await
    }

    /// Like [`Node::sample`]. Until the next call, a server node also runs its canary if `canary` is set, and
    /// observes its member if `observe` is.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn sample_with(
        &self,
        every: Span,
        canary: bool,
        observe: Option<Observe>,
    ) -> Result<(), NodeError> {
        let canary = canary && self.kind() == NodeKind::Server;
        self.done(
            AgentRequest::Sample {
                every,
                canary,
                observe,
            },
            REQUEST_TIMEOUT,
        )
        .await
    }

    /// Measures the offset of the node's clock, and from now on converts the node's times with it.
    pub(super) async fn sync_clock(&self) -> Result<(), NodeError> {
        self.link.sync_clock(REQUEST_TIMEOUT).await
    }

    /// Measures the present offset of the node's clock. Its times are still converted with the earlier one.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn compare_clock(&self) -> Result<ClockOffset, NodeError> {
        self.link.compare_clock(REQUEST_TIMEOUT).await
    }

    /// The offset with which the node's times are converted.
    pub fn clock(&self) -> ClockOffset {
        self.link.clock()
    }

    /// Converts a time from the node's clock to this machine's.
    pub fn local_time(&self, at: Monotonic) -> Monotonic {
        self.clock().local(at)
    }

    /// Makes the agent undo its changes and exit. Returns descriptions of the changes that it could not undo.
    pub(super) async fn goodbye(&self) -> Result<Vec<String>, NodeError> {
        match self
            .ask(AgentRequest::Goodbye, SLOW_REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Goodbye(problems) => Ok(problems),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Resolves once the agent's process has ended.
    pub(super) async fn ended(&self) -> Ending {
        let mut ended = self.identity.ended.clone();
        let _closed = ended.changed().await;
        ended.borrow().clone()
    }

    async fn start(
        &self,
        mut spawn: Spawn,
        input: Vec<u8>,
    ) -> Result<(Process, tokio::sync::mpsc::Receiver<Vec<u8>>), NodeError> {
        let secrets = SecretValues::current();
        for text in spawn.argv.iter_mut().chain(spawn.env.values_mut()) {
            *text = self.with_own_paths(&secrets.fill(text));
        }
        let (sink, output, exit) = ProcessSink::new();
        let name = spawn.name.clone();
        let (response, _) = self
            .link
            .ask(
                AgentRequest::Spawn(spawn),
                input,
                REQUEST_TIMEOUT,
                Some(sink),
            )
            .await?;
        match response {
            AgentResponse::Spawned { process: id, pid } => {
                let node = self.clone();
                let process = Process {
                    id,
                    pid,
                    name,
                    exit,
                    node,
                };
                Ok((process, output))
            }
            other => Err(self.unexpected_response(&other)),
        }
    }

    pub(super) fn lost_error(&self) -> NodeError {
        NodeError::Lost {
            node: self.name().clone(),
            reason: self.lost().unwrap_or_default(),
        }
    }

    async fn ask(
        &self,
        request: AgentRequest,
        within: Duration,
    ) -> Result<AgentResponse, NodeError> {
        Ok(self.link.ask(request, Vec::new(), within, None).await?.0)
    }

    async fn done(&self, request: AgentRequest, within: Duration) -> Result<(), NodeError> {
        match self.ask(request, within).await? {
            AgentResponse::Done => Ok(()),
            other => Err(self.unexpected_response(&other)),
        }
    }

    fn refused(&self, reason: String) -> NodeError {
        NodeError::Refused {
            node: self.name().clone(),
            reason,
        }
    }

    fn unexpected_response(&self, answer: &AgentResponse) -> NodeError {
        NodeError::UnexpectedResponse {
            node: self.name().clone(),
            answer: format!("{answer:?}").chars().take(100).collect(),
        }
    }
}
