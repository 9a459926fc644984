use std::io;
use std::net::SocketAddr;

use crate::connector::Denial;

/// An error that prevented a load from running.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// None of the servers could be reached before the start.
    #[error("none of the servers {servers:?} could be reached; last error: {}", failure.as_deref().unwrap_or("no attempt ended in time"))]
    Unreachable {
        /// The servers that were tried.
        servers: Vec<SocketAddr>,
        /// The error from the last server, if there was one.
        failure: Option<String>,
    },
    /// The credentials do not fit one of the servers.
    #[error("cannot connect to {server}: {denial}")]
    Denied {
        /// The server that was tried.
        server: SocketAddr,
        /// What does not fit.
        denial: Denial,
    },
    /// The load needs the leader, but none was found.
    #[error("none of the servers says that it leads: {answers}")]
    NoLeader {
        /// Each server's response.
        answers: String,
        /// Whether a server denied the permission to ask.
        is_denied: bool,
    },
    /// Not all clients were served.
    #[error("{0}")]
    Unserved(String),
    /// The external load program failed.
    #[error("{0}")]
    Program(String),
    /// The preparation of the load failed.
    #[error("{0}")]
    Unprepared(String),
    /// depbench has no driver for the target's protocol.
    #[error(
        "depbench does not speak the protocol of this target: name a program that makes the load, as `workload.command`"
    )]
    NoDriver,
    /// The job reads from a system that only takes writes.
    #[error("the system has no reads")]
    NoReads,
    /// The job lists no servers.
    #[error("the job names no server")]
    NoServers,
    /// The operating system denied a resource that the worker needs.
    #[error("the load worker could not continue: {0}")]
    System(#[from] io::Error),
}
