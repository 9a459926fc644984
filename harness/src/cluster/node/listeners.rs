use std::net::SocketAddr;

use super::{Node, PROMPT};
use crate::agent::wire::{AgentRequest, AgentResponse, ListenerState, ProcessNumber};
use crate::cluster::error::NodeError;

impl Node {
    /// The addresses at which a process and its descendants listen.
    ///
    /// # Errors
    /// A lost agent.
    pub async fn listeners(&self, process: ProcessNumber) -> Result<Vec<SocketAddr>, NodeError> {
        match self
            .ask(AgentRequest::Listeners { process }, PROMPT)
            .await?
        {
            AgentResponse::Listeners(addresses) => Ok(addresses),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Has the agent note which process listens at `address` on behalf of a server.
    ///
    /// # Errors
    /// A lost agent.
    pub async fn watch_listener(
        &self,
        process: ProcessNumber,
        address: SocketAddr,
    ) -> Result<(), NodeError> {
        self.done(AgentRequest::WatchListener { process, address }, PROMPT)
            .await
    }

    /// What has become of that process.
    ///
    /// # Errors
    /// A lost agent.
    pub async fn listener(&self, process: ProcessNumber) -> Result<ListenerState, NodeError> {
        match self
            .ask(AgentRequest::CheckListener { process }, PROMPT)
            .await?
        {
            AgentResponse::Listener(state) => Ok(state),
            other => Err(self.unexpected_response(&other)),
        }
    }
}
