//! Requests about all processes of a node's member.

use std::net::SocketAddr;
use std::time::Duration;

use nix::sys::signal::Signal;
use tokio::time::{Instant, sleep};

use super::{Node, REQUEST_TIMEOUT};
use crate::agent::wire::{AgentRequest, AgentResponse, ChildReport, ProcessNumber};
use crate::cluster::error::NodeError;

/// How long killed processes may take to exit. A process that waits for a disk exits only afterwards.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Node {
    /// The addresses at which a process and its descendants listen.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn listeners(&self, process: ProcessNumber) -> Result<Vec<SocketAddr>, NodeError> {
        match self
            .ask(AgentRequest::Listeners { process }, REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Listeners(addresses) => Ok(addresses),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Connects from this node to one of a member's [`Node::listeners`], and returns the reason if that fails.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn cannot_connect(&self, address: SocketAddr) -> Result<Option<String>, NodeError> {
        match self
            .done(AgentRequest::Connect { address }, REQUEST_TIMEOUT)
            .await
        {
            Err(NodeError::Refused { reason, .. }) => Ok(Some(reason)),
            connected => connected.map(|()| None),
        }
    }

    /// Makes the agent watch the processes below a server whose clients connect to `address`.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn watch_children(
        &self,
        process: ProcessNumber,
        address: SocketAddr,
    ) -> Result<(), NodeError> {
        self.done(
            AgentRequest::WatchChildren { process, address },
            REQUEST_TIMEOUT,
        )
        .await
    }

    /// Returns the report on the processes that [`Node::watch_children`] watches.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn children(&self, process: ProcessNumber) -> Result<ChildReport, NodeError> {
        match self
            .ask(AgentRequest::CheckChildren { process }, REQUEST_TIMEOUT)
            .await?
        {
            AgentResponse::Children(mut report) => {
                for exit in &mut report.exits {
                    exit.at = self.local_time(exit.at);
                }
                Ok(report)
            }
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Ends every process that is left of this node's member: with SIGTERM, and after `grace` with SIGKILL.
    ///
    /// # Errors
    /// A process survives, or the agent is lost.
    pub async fn end_leftovers(&self, grace: Duration) -> Result<(), NodeError> {
        let start = Instant::now();
        let mut polite = [Signal::SIGTERM, Signal::SIGCONT].into_iter();
        loop {
            let is_overdue = start.elapsed() >= grace;
            let signal = if is_overdue {
                Some(Signal::SIGKILL)
            } else {
                polite.next()
            };
            let signal = signal.map(|signal| signal as i32);
            match self
                .ask(AgentRequest::SignalLeftovers { signal }, REQUEST_TIMEOUT)
                .await?
            {
                AgentResponse::Leftovers(names) if names.is_empty() => return Ok(()),
                AgentResponse::Leftovers(names) if start.elapsed() > grace + KILL_TIMEOUT => {
                    let names = names.join("`, `");
                    return Err(NodeError::Refused {
                        node: self.name().clone(),
                        reason: format!("`{names}` of an earlier trial could not be killed"),
                    });
                }
                AgentResponse::Leftovers(_) => sleep(POLL_INTERVAL).await,
                other => return Err(self.unexpected_response(&other)),
            }
        }
    }
}
