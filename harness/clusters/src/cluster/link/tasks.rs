use std::io;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use node::guardian::Receipt;
use tokio::io::AsyncReadExt;
use tokio::sync::{broadcast, mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{MissedTickBehavior, interval, timeout};
use vocab::terminal::escape_control;

use super::transport::{AgentPipes, AgentProcess, FromNode, Launch, ToNode};
use super::{AgentLink, LinkShared, MAX_QUEUED_REQUESTS};
use crate::agent::AgentOptions;
use crate::agent::wire::{FromAgent, Hello, ToAgent, read_frame, read_hello, write_frame};
use crate::cluster::error::ClusterError;
use crate::cluster::event::ClusterEvent;

/// How long an agent may take to set itself up.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// How long an agent that failed to start may take to end.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait for the exit status of an agent before it is reported as lost.
const EXIT_STATUS_TIMEOUT: Duration = Duration::from_millis(200);

/// How long the last line of standard error may arrive after the exit status, even on a busy machine.
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(10);

/// How much of an agent's standard error is kept for messages, in bytes.
const KEPT_STDERR: usize = 2000;

/// The number of heartbeats per lease, which allows a few to be late.
const BEATS_PER_LEASE: u32 = 5;

/// What is known about a node's machine after its agent and guardian have ended.
#[derive(Debug, Clone, Default)]
pub(in crate::cluster) enum Ending {
    /// They have looked, and nothing is left.
    Undone,
    /// They have found something that they could not undo, and said this.
    Incomplete(String),
    /// They were killed or cut off before they told.
    #[default]
    Unconfirmed,
}

/// An agent that is ready.
pub(in crate::cluster) struct StartedAgent {
    pub(in crate::cluster) link: AgentLink,
    /// The PID of the agent's guardian, if it runs on this machine.
    pub(in crate::cluster) guardian: Option<i32>,
    /// Changes once, when the guardian has ended.
    pub(in crate::cluster) ended: watch::Receiver<Ending>,
}

/// Starts an agent and waits until it is ready.
pub(in crate::cluster) async fn start(
    launch: &Launch,
    program_hash: &str,
    options: &AgentOptions,
    events: broadcast::Sender<ClusterEvent>,
) -> Result<StartedAgent, ClusterError> {
    let node = options.purpose.node.clone();
    let failed = |reason: String| ClusterError::Start {
        node: node.clone(),
        reason,
    };
    let AgentPipes {
        stdin,
        mut stdout,
        stderr,
        mut process,
    } = launch.start(options).await.map_err(failed)?;
    let stderr_tail = StderrTail::default();
    let listening = tokio::spawn(stderr_tail.clone().collect(stderr));
    let hello = timeout(START_TIMEOUT, read_hello(&mut stdout)).await;
    let reason = match hello.map(|hello| hello.and_then(|hello: Hello| hello.check(program_hash))) {
        Ok(Ok(())) => None,
        Ok(Err(error)) => Some(error.to_string()),
        Err(_) => Some(format!(
            "its agent was not ready after {START_TIMEOUT:?}: {}",
            launch.late_hint()
        )),
    };
    if let Some(reason) = reason {
        drop((stdin, stdout));
        if timeout(EXIT_TIMEOUT, process.ended()).await.is_err() {
            // This process is not one of our agents, which exit when their controller is gone.
            process.abandon();
        }
        let _late = timeout(Duration::from_secs(1), listening).await;
        return Err(failed(stderr_tail.after(&reason)));
    }
    let guardian = process.guardian();
    let shared = Arc::new(LinkShared {
        node: node.clone(),
        state: Mutex::default(),
        lost: watch::channel(None).0,
        events,
    });
    let (outgoing, queue) = mpsc::channel(MAX_QUEUED_REQUESTS);
    let (gone, ended) = watch::channel(Ending::default());
    let lease = options.lease.duration();
    tokio::spawn(write(stdin, queue, shared.lost.subscribe(), lease));
    tokio::spawn(read(
        stdout,
        process,
        Arc::clone(&shared),
        (stderr_tail, listening),
        lease,
        launch.lost_hint(),
        gone,
    ));
    Ok(StartedAgent {
        link: AgentLink {
            outgoing,
            shared,
            ids: Arc::new(AtomicU64::new(1)),
        },
        guardian,
        ended,
    })
}

/// Sends requests and heartbeats. Ends when the last [`AgentLink`] is dropped, which closes the agent's standard input.
async fn write(
    mut stdin: ToNode,
    mut queue: mpsc::Receiver<(ToAgent, Vec<u8>)>,
    mut lost: watch::Receiver<Option<String>>,
    lease: Duration,
) {
    let mut beat = interval(lease / BEATS_PER_LEASE);
    beat.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let next = tokio::select! {
            message = queue.recv() => message,
            _ = beat.tick() => Some((ToAgent::Heartbeat, Vec::new())),
        };
        let Some((message, payload)) = next else {
            return;
        };
        if write_frame(&mut stdin, &message, &payload).await.is_err() {
            // The queue stays open until the reading task has reported the cause, or requests would fail without it.
            drop(stdin);
            let _reported = lost.wait_for(Option::is_some).await;
            return;
        }
    }
}

/// Handles the agent's frames until it ends or is silent for too long, and then makes sure that it has ended.
async fn read(
    mut stdout: FromNode,
    mut process: AgentProcess,
    shared: Arc<LinkShared>,
    (stderr_tail, listening): (StderrTail, JoinHandle<io::Result<()>>),
    lease: Duration,
    hint: &'static str,
    gone: watch::Sender<Ending>,
) {
    let silence = lease.max(Duration::from_secs(1));
    let reason = loop {
        match timeout(silence, read_frame::<FromAgent>(&mut stdout)).await {
            Ok(Ok(Some((message, payload)))) => shared.receive(message, payload).await,
            Ok(Ok(None)) => break None,
            Ok(Err(error)) => break Some(error.to_string()),
            Err(_) => {
                break Some(format!("it was silent for {silence:?}: {hint}"));
            }
        }
    };
    let is_cut_off = reason.is_some() && process.guardian().is_none();
    if reason.is_some() {
        // The agent's state is unknown. Killing it makes the guardian undo its changes.
        process.kill_agent();
    }
    // Waiting callers are told at once, because the guardian may take long to undo everything.
    let status = timeout(EXIT_STATUS_TIMEOUT, process.ended()).await;
    let reason = reason.unwrap_or_else(|| match &status {
        Ok(status) => format!("it ended ({status})"),
        Err(_) => "it ended".to_owned(),
    });
    shared.lose(stderr_tail.after(&reason));
    if status.is_err() {
        // The exit status adds no information.
        let _status = process.ended().await;
    }
    if !is_cut_off {
        let _late = timeout(RECEIPT_TIMEOUT, listening).await;
    }
    gone.send_replace(match stderr_tail.split() {
        (Some(Receipt::Undone), _) => Ending::Undone,
        (Some(Receipt::Incomplete), words) => Ending::Incomplete(words),
        (None, _) => Ending::Unconfirmed,
    });
}

/// The tail of an agent's standard error.
#[derive(Clone, Default)]
struct StderrTail(Arc<Mutex<Vec<u8>>>);

impl StderrTail {
    async fn collect(self, mut stderr: FromNode) -> io::Result<()> {
        let mut piece = [0; 1024];
        loop {
            let read = stderr.read(&mut piece).await?;
            if read == 0 {
                return Ok(());
            }
            let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            kept.extend_from_slice(&piece[..read]);
            let surplus = kept.len().saturating_sub(KEPT_STDERR);
            kept.drain(..surplus);
        }
    }

    /// Returns the guardian's receipt, and the other text.
    fn split(&self) -> (Option<Receipt>, String) {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (receipt, words) = Receipt::split(&String::from_utf8_lossy(&kept));
        (receipt, escape_control(words.trim()))
    }

    fn after(&self, reason: &str) -> String {
        match self.split().1.as_str() {
            "" => reason.to_owned(),
            words => format!("{reason}; it said: {words}"),
        }
    }
}
