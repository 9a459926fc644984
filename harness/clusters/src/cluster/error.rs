use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::task::JoinError;
use vocab::ids::NodeName;

/// An error from a request to a node.
#[derive(Debug, Clone, thiserror::Error)]
pub enum NodeError {
    /// The agent refused or failed.
    #[error("node {node}: {reason}")]
    Refused {
        /// The node that reported the error.
        node: NodeName,
        /// A description of the failure and its remedy.
        reason: String,
    },
    /// The agent is gone, and the node must be recreated.
    #[error("node {node} lost its agent: {reason}")]
    Lost {
        /// The node whose agent was lost.
        node: NodeName,
        /// Why the agent was lost, as far as that is known.
        reason: String,
    },
    /// The agent did not answer in time.
    #[error(
        "node {node} did not answer within {within:?}: its machine or the network is stalled or down; check the machine's \
         load, its console and `dmesg`"
    )]
    Slow {
        /// The node that did not answer.
        node: NodeName,
        /// The time limit that expired.
        within: Duration,
    },
    /// The agent sent a response that does not belong to the request.
    #[error("node {node} sent an unexpected reply ({answer}): the agent is another build")]
    UnexpectedResponse {
        /// The node that sent the unexpected reply.
        node: NodeName,
        /// The response that was received.
        answer: String,
    },
}

/// A cluster could not be made, used, or taken down.
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    /// None of the permitted modes works on this machine.
    #[error("cannot create a cluster on this machine:{}", listed(.tried))]
    NoMode {
        /// Each mode that was tried, with its error.
        tried: Vec<(String, String)>,
    },
    /// A node could not be made.
    #[error("cannot start node {node}: {reason}")]
    Start {
        /// The node that could not be started.
        node: NodeName,
        /// Where and why it failed.
        reason: String,
    },
    /// The user interrupted the start; everything was undone.
    #[error("interrupted")]
    Interrupted,
    /// A node of the cluster failed.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// There is no such node.
    #[error("there is no node {name}; this cluster has {}", .known.join(", "))]
    UnknownNode {
        /// The node name that was requested.
        name: NodeName,
        /// The names of the existing nodes.
        known: Vec<String>,
    },
    /// Something could not be undone.
    #[error("not everything could be undone; `depbench heal` tries again:{}", .problems.iter().map(|p| format!("\n  {p}")).collect::<String>())]
    Left {
        /// A description of each thing that could not be undone.
        problems: Vec<String>,
    },
    /// The experiment file requests something that this machine cannot provide.
    #[error("{0}")]
    Impossible(String),
    /// This program cannot be found or read, so it cannot be started on nodes.
    #[error("cannot read the program {}", .path.display())]
    Program {
        /// The path of the executable.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
}

impl ClusterError {
    /// Returns a closure for `map_err` that wraps an I/O error on the executable at `path`.
    pub(super) fn program(path: &Path) -> impl Fn(io::Error) -> ClusterError {
        move |source| ClusterError::Program {
            path: path.to_owned(),
            source,
        }
    }
}

impl From<JoinError> for ClusterError {
    fn from(error: JoinError) -> ClusterError {
        ClusterError::Impossible(format!("the task that creates a node failed: {error}"))
    }
}

fn listed(tried: &[(String, String)]) -> String {
    tried
        .iter()
        .map(|(mode, reason)| format!("\n  {mode}: {reason}"))
        .collect()
}
