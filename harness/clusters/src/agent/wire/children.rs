//! An agent's report on the descendants of a member's main process.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use vocab::time::Monotonic;

use super::{ExitCause, LogLengths};

/// The state of a member's children.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ChildReport {
    /// False if the children have not been watched since the member was last started.
    pub is_watching: bool,
    /// Whether the member has had a child whose crash would not have been seen.
    pub has_blind_spot: bool,
    /// The exits that were not routine, in order. Each report repeats those of the one before.
    pub exits: Vec<ChildExit>,
}

/// The exit of a process below a member's main process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChildExit {
    /// The process ID on the node.
    pub pid: i32,
    /// The program's name, sanitised for a terminal.
    pub name: String,
    /// When the agent noticed the exit.
    pub at: Monotonic,
    /// The cause of the exit, if the kernel reported it.
    pub cause: Option<ExitCause>,
    /// The address on which the process listened, if any.
    pub address: Option<SocketAddr>,
    /// Whether another process has listened there since.
    pub is_replaced: bool,
    /// The lengths of the member's logs a few seconds before the exit.
    pub log_start: LogLengths,
    /// The lengths of the logs when the exit was noticed.
    pub log_end: LogLengths,
}
