use std::net::{IpAddr, Ipv4Addr};

use node::journal::NodeRef;
use tokio::sync::broadcast;

use super::error::{ClusterError, NodeError};
use super::link::{self, Launch};
use super::node::{Identity, Node, NodeKind};
use super::node_set::NodeSet;
use super::state::Settings;
use crate::agent::{Isolation, program_hash};

/// A running process of this machine, with an agent of its own. When this value is dropped, or its process dies, the agent
/// undoes its changes, moves the process back to its cgroups, and ends.
pub struct Adopted {
    node: Node,
    node_set: NodeSet,
    limitations: Vec<String>,
}

impl Adopted {
    /// Starts an agent for the process with this PID. The agent moves it into cgroups of its own, if there are any.
    ///
    /// # Errors
    /// There is no such process, it belongs to a run of depbench, or the agent cannot be started.
    pub async fn take(pid: i32, settings: &Settings) -> Result<Adopted, ClusterError> {
        let name: vocab::ids::NodeName = format!("pid-{pid}")
            .parse()
            .map_err(|_| ClusterError::Impossible(format!("{pid} is not a valid process ID")))?;
        let program = &settings.program;
        let hash = program_hash(program).map_err(ClusterError::program(program))?;
        let purpose = NodeRef {
            run: settings.run.clone(),
            node: name.clone(),
        };
        let state = &settings.state;
        let options = state.agent(purpose, settings.lease, Isolation::None);
        let (events, _) = broadcast::channel(16);
        let launch = Launch::Local(program.clone());
        let started = link::start(&launch, &hash, &options, events).await?;
        let identity = Identity {
            name: name.clone(),
            kind: NodeKind::Server,
            address: IpAddr::V4(Ipv4Addr::LOCALHOST),
            agent_pid: None,
            dir: options.dir,
            program: program.clone(),
            ended: started.ended,
        };
        let node = Node::new(started.link, identity);
        let node_set = NodeSet::from(node.clone());
        match node.adopt(pid).await {
            Ok(prepared) => Ok(Adopted {
                node,
                node_set,
                limitations: prepared.limitations,
            }),
            Err(error) => {
                let reason = match error {
                    NodeError::Refused { reason, .. } => reason,
                    other => other.to_string(),
                };
                let error = ClusterError::Start { node: name, reason };
                Err(node_set.abandon(error).await)
            }
        }
    }

    /// The process, as a node.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// Returns descriptions of the features that are unavailable for this process.
    pub fn limitations(&self) -> &[String] {
        &self.limitations
    }

    /// Undoes everything and moves the process back to its cgroups.
    ///
    /// # Errors
    /// Lists the changes that could not be undone, which `depbench heal` retries.
    pub async fn release(mut self) -> Result<(), ClusterError> {
        self.node_set.shut_down().await
    }
}
