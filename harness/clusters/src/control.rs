//! The protocol and the client for requests of other processes to the controller of a run on the same machine: its nodes,
//! their logs, programs on them, and faults. The controller's side is in `run::control_server`.
//!
//! Requests and responses are lines of JSON over an abstract socket, which leaves no file behind.

pub mod client;

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::SocketAddr;

use faults::{Effect, FaultScope, FaultType};
use serde::{Deserialize, Serialize};
use vocab::ids::{NodeName, RunName};
use vocab::units::Span;

use crate::agent::wire::LogPiece;

/// The prefix of the socket names.
const PREFIX: &str = "depbench/";

/// A request to a controller.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ControlRequest {
    /// Inject a fault, until its time is over or the connection ends.
    Fault(FaultRequest),
    /// List the nodes of the cluster.
    Nodes,
    /// List the logs of a node.
    Logs {
        /// The node that the request is addressed to.
        node: NodeName,
    },
    /// Read a piece of a log.
    Read {
        /// The node that the request is addressed to.
        node: NodeName,
        /// The log's name.
        log: String,
        /// The position at which to start, in bytes.
        offset: u64,
    },
    /// Run a program on a node, until it or the connection ends. It prints into two logs.
    Exec {
        /// The node that the request is addressed to.
        node: NodeName,
        /// The program and its arguments, which are not passed through a shell.
        argv: Vec<String>,
    },
}

/// A fault on demand.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FaultRequest {
    /// The type and parameters of the fault to inject.
    pub kind: FaultType,
    /// One node by name, or a link.
    pub place: FaultScope,
    /// The duration of the fault. Without one, the fault lasts until the connection ends.
    pub length: Option<Span>,
}

/// An event of a fault on demand.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum InjectionEvent {
    /// The fault is active. The text names the backend and the applied settings.
    Injected(String),
    /// The effect that the fault's probes show.
    Judged(Effect),
    /// The fault has been cleared.
    Cleared,
}

/// A response of a controller.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ControlResponse {
    /// One of the successive responses to [`ControlRequest::Fault`].
    Fault(InjectionEvent),
    /// The response to [`ControlRequest::Nodes`].
    Nodes(Vec<NodeName>),
    /// The response to [`ControlRequest::Logs`].
    Logs(Vec<String>),
    /// The response to [`ControlRequest::Read`]; empty at the end.
    Piece(LogPiece),
    /// The first response to [`ControlRequest::Exec`]. It holds the base name of the program's `.out` and `.err` logs.
    Started(String),
    /// The last response to [`ControlRequest::Exec`]. It holds the exit code as a shell reports it.
    Ended(u8),
    /// The response to [`ControlRequest::Exec`] if the program is missing or cannot be started.
    NotStarted(String),
    /// The node has gone down, or is lost.
    Down(String),
    /// The request failed.
    Failed(String),
}

impl ControlResponse {
    /// Serializes the message as one line of JSON.
    pub fn line(&self) -> String {
        serde_json::to_string(self).expect("an answer can be written") + "\n"
    }
}

/// The connection to the controller of a run failed.
#[derive(Debug, thiserror::Error)]
#[error("cannot reach the controller of run {run}")]
pub struct ControlError {
    /// The run whose controller could not be reached.
    pub run: RunName,
    /// The underlying I/O error.
    pub source: io::Error,
}

impl ControlError {
    /// Returns whether the controller or the node has ended.
    pub fn is_disconnect(&self) -> bool {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, NotConnected, UnexpectedEof};
        [BrokenPipe, ConnectionReset, NotConnected, UnexpectedEof].contains(&self.source.kind())
    }
}

/// The socket of a run's controller.
pub fn address(run: &RunName) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(format!("{PREFIX}{run}"))
}
