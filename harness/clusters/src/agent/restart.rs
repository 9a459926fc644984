//! Restarting servers that a fault has killed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc as sync_mpsc};

use faults::RestartServers;
use node::identity::ProcessId;
use tokio::sync::{mpsc, watch};

use super::serve::Agent;

/// A fault's request to restart a server. The agent's main thread carries it out, because a child is killed when the thread
/// that spawned it exits.
pub(super) struct RestartRequest {
    pid: i32,
    reply: sync_mpsc::Sender<Result<i32, String>>,
}

/// The agent's side: servers whose exit is expected, and requests to restart them.
pub(super) struct Restarts {
    expected: ExpectedExits,
    daemons: watch::Sender<Vec<ProcessId>>,
    sender: mpsc::UnboundedSender<RestartRequest>,
    receiver: mpsc::UnboundedReceiver<RestartRequest>,
}

/// Servers that faults kill, by PID.
#[derive(Clone, Default)]
struct ExpectedExits(Arc<Mutex<BTreeMap<i32, ExpectedExit>>>);

/// The expected exit of a server.
struct ExpectedExit {
    /// The server's identity, because its PID alone could be reused.
    server: ProcessId,
    /// The process that replaced it; `None` until it is restarted.
    successor: Option<ProcessId>,
}

impl ExpectedExits {
    fn exits(&self) -> MutexGuard<'_, BTreeMap<i32, ExpectedExit>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Default for Restarts {
    fn default() -> Restarts {
        let (sender, receiver) = mpsc::unbounded_channel();
        Restarts {
            expected: ExpectedExits::default(),
            daemons: watch::Sender::default(),
            sender,
            receiver,
        }
    }
}

impl Restarts {
    /// The handle that faults use.
    pub(super) fn restarter(&self) -> faults::Restarter {
        faults::Restarter::new(RestartState {
            expected: self.expected.clone(),
            daemons: self.daemons.clone(),
            sender: self.sender.clone(),
        })
    }

    /// Tells the faults which processes have detached from the servers.
    pub(super) fn set_daemons(&self, pids: &[i32]) {
        let daemons = pids.iter().filter_map(|pid| ProcessId::of(*pid).ok()?);
        self.daemons.send_replace(daemons.collect());
    }

    /// Waits for the next request.
    pub(super) async fn next(&mut self) -> RestartRequest {
        match self.receiver.recv().await {
            Some(request) => request,
            None => std::future::pending().await,
        }
    }

    /// Returns whether a fault has announced the exit of this server.
    pub(super) fn expects_exit(&self, pid: i32) -> bool {
        let exits = self.expected.exits();
        exits.get(&pid).is_some_and(|exit| exit.successor.is_none())
    }
}

impl Agent {
    /// Restarts a server with its original command.
    pub(super) fn restart_server(&mut self, request: &RestartRequest) {
        let pid = request.pid;
        let restarted = match &self.resources {
            Some(resources) => self.processes.restart_server(pid, &resources.spawn_context),
            None => Err("this node is not prepared".to_owned()),
        };
        let successor = restarted.as_ref().ok().filter(|new| **new != pid);
        let successor = successor.and_then(|new| ProcessId::of(*new).ok().flatten());
        let mut exits = self.restarts.expected.exits();
        match (successor, exits.get_mut(&pid)) {
            (Some(_), Some(exit)) => exit.successor = successor,
            _ => drop(exits.remove(&pid)),
        }
        drop(exits);
        // The fault may have stopped waiting.
        let _gone = request.reply.send(restarted);
    }
}

struct RestartState {
    expected: ExpectedExits,
    daemons: watch::Sender<Vec<ProcessId>>,
    sender: mpsc::UnboundedSender<RestartRequest>,
}

impl RestartServers for RestartState {
    fn expect_end(&self, server: ProcessId) -> Result<(), String> {
        let exit = ExpectedExit {
            server,
            successor: None,
        };
        self.expected.exits().insert(server.pid, exit);
        Ok(())
    }

    fn daemons(&self) -> Vec<ProcessId> {
        self.daemons.borrow().clone()
    }

    fn successor(&self, server: ProcessId) -> Option<ProcessId> {
        let exits = self.expected.exits();
        let exit = exits.get(&server.pid);
        exit.filter(|exit| exit.server == server)?.successor
    }

    fn restart(&self, server: ProcessId) -> Result<Option<ProcessId>, String> {
        let (reply, restarted) = sync_mpsc::channel();
        let pid = server.pid;
        // An agent that is shutting down stops all servers, so it neither accepts nor answers the request.
        if self.sender.send(RestartRequest { pid, reply }).is_err() {
            return Ok(None);
        }
        match restarted.recv() {
            Ok(pid) => ProcessId::of(pid?).map_err(|error| error.to_string()),
            Err(_) => Ok(None),
        }
    }
}
