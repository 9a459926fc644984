//! Finds the nodes of all clusters whose controllers run on this machine, for the commands `exec`, `logs` and `inject`.
//! A local node is described by a file in its directory, and remote nodes are listed by their controllers.

mod enter;
mod logs;
mod up;

use std::fs::{self, DirEntry};
use std::io;
use std::path::{Path, PathBuf};

use node::identity::ProcessId;
use node::journal::NodeRef;
use serde::{Deserialize, Serialize};

use super::node::Node;
use super::state::StateDir;
use crate::agent::AgentOptions;
use crate::control::ControlError;

pub use enter::exec;
pub use logs::{Follow, show_logs};
pub use up::{LiveNode, everywhere, find};

/// The file in a node's directory that describes the node.
const FILE: &str = "agent.json";

/// A running local node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunningNode {
    /// The names of the run and the node.
    pub purpose: NodeRef,
    /// The agent's process, as seen from outside the node.
    pub agent: ProcessId,
    /// The node's address within the cluster.
    pub address: String,
    /// The directory that holds the node's data and logs.
    pub dir: PathBuf,
}

/// A node of a running cluster cannot be found or used.
#[derive(Debug, thiserror::Error)]
pub enum RunningError {
    /// No running node has the name.
    #[error("no node `{wanted}` is up; {}", known(.up))]
    Unknown {
        /// The node name that was requested.
        wanted: String,
        /// The nodes that are running.
        up: Vec<String>,
    },
    /// Several running nodes have the name.
    #[error("several runs have a node `{wanted}`: specify the run, as in `{}`", .up.first().map_or("RUN/NODE", String::as_str))]
    Ambiguous {
        /// The node name that was requested.
        wanted: String,
        /// The running nodes that match the name.
        up: Vec<String>,
    },
    /// The node's namespaces cannot be entered.
    #[error("cannot enter node {node}: {step}")]
    Enter {
        /// The node that could not be entered.
        node: String,
        /// The operation that failed, worded to fit into the error message.
        step: String,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A program cannot be started on the node.
    #[error("cannot start `{program}` on node {node}")]
    Start {
        /// The node on which the program was to run.
        node: String,
        /// The program that could not be started.
        program: String,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A file or directory cannot be read.
    #[error("cannot read {}", .path.display())]
    Read {
        /// The path on which the operation failed.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The request to the run's controller failed.
    #[error(transparent)]
    Controller(#[from] ControlError),
    /// The output cannot be written.
    #[error("cannot write to standard output")]
    Output(#[source] io::Error),
}

impl RunningError {
    /// Returns a closure for `map_err` that wraps an error from reading `path`.
    fn reading(path: &Path) -> impl Fn(io::Error) -> RunningError {
        move |source| RunningError::Read {
            path: path.to_owned(),
            source,
        }
    }
}

fn known(up: &[String]) -> String {
    match up {
        [] => "no cluster is running (`depbench run --keep` leaves one up)".to_owned(),
        up => format!("there are {}", up.join(", ")),
    }
}

impl RunningNode {
    /// The name in the form `run/node`, which is unique across runs.
    pub fn full_name(&self) -> String {
        format!("{}/{}", self.purpose.run, self.purpose.node)
    }

    /// Returns the servers' data directory.
    pub fn data(&self) -> PathBuf {
        crate::agent::data_dir(&self.dir)
    }

    /// The directory of the node's logs.
    pub fn logs(&self) -> PathBuf {
        crate::agent::logs_dir(&self.dir)
    }
}

/// Writes the file that marks the node as running. It is removed with the node's directory.
pub(super) fn announce(options: &AgentOptions, node: &Node) -> io::Result<()> {
    let gone = || io::Error::other("its agent has ended");
    let note = RunningNode {
        purpose: options.purpose.clone(),
        agent: ProcessId::of(node.agent_pid().ok_or_else(gone)?)?.ok_or_else(gone)?,
        address: node.address().to_string(),
        dir: options.dir.clone(),
    };
    let new = options.dir.join("agent.json.new");
    fs::write(&new, serde_json::to_vec_pretty(&note)?)?;
    fs::rename(new, options.dir.join(FILE))
}

/// Lists the running local nodes.
///
/// # Errors
/// Fails if the state directory cannot be read.
pub fn list(state: &StateDir) -> Result<Vec<RunningNode>, RunningError> {
    let dir = state.nodes();
    let mut nodes = Vec::new();
    for name in names(&dir)?.unwrap_or_default() {
        // A node that is starting or shutting down has no such file.
        let note = fs::read(dir.join(name).join(FILE)).ok();
        let note = note.and_then(|text| serde_json::from_slice::<RunningNode>(&text).ok());
        nodes.extend(note.filter(|node| node.agent.is_alive()));
    }
    nodes.sort_by_key(RunningNode::full_name);
    Ok(nodes)
}

/// Lists a directory. Returns `None` if it is gone, as happens when a node shuts down.
fn names(dir: &Path) -> Result<Option<Vec<String>>, RunningError> {
    let name = |entry: io::Result<DirEntry>| -> io::Result<String> {
        let name = entry?.file_name();
        Ok(name.to_string_lossy().into_owned())
    };
    let names = fs::read_dir(dir).and_then(|entries| entries.map(name).collect());
    match names {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        names => names.map(Some).map_err(RunningError::reading(dir)),
    }
}
