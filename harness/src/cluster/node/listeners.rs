use std::net::SocketAddr;

use super::{Node, PROMPT};
use crate::agent::wire::{AgentRequest, AgentResponse, ProcessNumber};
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

    /// Names the process that listened at `address` on behalf of a server, if it has ended although the server's own
    /// process runs on. The first call notes which process that is. An end that a fault caused does not count.
    ///
    /// # Errors
    /// A lost agent.
    pub async fn ended_listener(
        &self,
        process: ProcessNumber,
        address: SocketAddr,
    ) -> Result<Option<String>, NodeError> {
        let request = AgentRequest::CheckListener { process, address };
        match self.ask(request, PROMPT).await? {
            AgentResponse::EndedListener(ended) => Ok(ended),
            other => Err(self.unexpected_response(&other)),
        }
    }
}
