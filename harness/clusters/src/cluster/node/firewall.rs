//! Requests about who can reach a node's programs.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use super::{Node, REQUEST_TIMEOUT, SLOW_REQUEST_TIMEOUT};
use crate::agent::wire::{AgentRequest, AgentResponse, ProcessNumber};
use crate::cluster::error::NodeError;

impl Node {
    /// The addresses from which this node sends to `destinations`.
    pub(in crate::cluster) async fn sources(
        &self,
        destinations: BTreeSet<IpAddr>,
    ) -> Result<BTreeSet<IpAddr>, NodeError> {
        let request = AgentRequest::Sources { destinations };
        match self.ask(request, REQUEST_TIMEOUT).await? {
            AgentResponse::Sources(sources) => Ok(sources),
            other => Err(self.unexpected_response(&other)),
        }
    }

    /// Keeps all machines but `nodes` away from the ports of this node's programs.
    pub(in crate::cluster) async fn admit_only(
        &self,
        nodes: BTreeSet<IpAddr>,
    ) -> Result<(), NodeError> {
        self.done(AgentRequest::AdmitOnly { nodes }, SLOW_REQUEST_TIMEOUT)
            .await
    }

    /// The addresses other than loopback at which a process and its descendants listen.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn public_listeners(
        &self,
        process: ProcessNumber,
    ) -> Result<Vec<SocketAddr>, NodeError> {
        let request = AgentRequest::PublicListeners { process };
        match self.ask(request, REQUEST_TIMEOUT).await? {
            AgentResponse::Listeners(addresses) => Ok(addresses),
            other => Err(self.unexpected_response(&other)),
        }
    }
}
