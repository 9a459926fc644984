use node::SystemError;
use node::cgroup::CgroupError;
use node::journal::JournalError;
use node::links::LinkError;
use node::loopdisk::LoopDiskError;
use node::tool::ToolError;

/// A fault could not be prepared, probed, injected or cleared.
#[derive(Debug, thiserror::Error)]
pub enum FaultError {
    /// The fault is not supported on this node, or not with these parameters.
    #[error("{fault} cannot be injected here: {reason}")]
    Unavailable {
        /// The fault's name.
        fault: &'static str,
        /// The unmet requirement, and its remedy.
        reason: String,
    },
    /// There is no server on the node to make slow.
    #[error("{fault} needs a server on the node, but no server process runs here")]
    NoServer {
        /// The fault's name.
        fault: &'static str,
    },
    /// The server has ended before the fault.
    #[error("{fault} cannot slow a server that has ended: {process} is gone")]
    ServerGone {
        /// The fault's name.
        fault: &'static str,
        /// The process that has ended.
        process: node::identity::ProcessId,
    },
    /// The fault is already active.
    #[error("{fault} is already active: clear it first")]
    AlreadyActive {
        /// The fault's name.
        fault: &'static str,
    },
    /// A helper process failed.
    #[error("helper `{verb}` {reason}")]
    Helper {
        /// The subcommand that starts the helper.
        verb: &'static str,
        /// How the helper failed.
        reason: String,
    },
    /// An operation on a cgroup failed.
    #[error(transparent)]
    Cgroup(#[from] CgroupError),
    /// The undo could not be recorded, so nothing was changed, or the undo itself failed.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// An operation on a loop disk failed.
    #[error(transparent)]
    Disk(#[from] LoopDiskError),
    /// An operation on a `dm-delay` device failed.
    #[error(transparent)]
    Delay(#[from] SystemError),
    /// An external tool failed.
    #[error(transparent)]
    Tool(#[from] ToolError),
    /// An operation on a network link failed.
    #[error(transparent)]
    Link(#[from] LinkError),
    /// A system call failed.
    #[error("cannot {what}")]
    System {
        /// The operation that failed, worded to fit into the error message.
        what: String,
        /// The underlying I/O error.
        #[source]
        source: std::io::Error,
    },
}

impl FaultError {
    /// Returns whether a change was rejected without any effect, for example because the object to create already
    /// exists.
    pub(crate) fn is_refusal(&self) -> bool {
        match self {
            FaultError::Tool(error) => {
                let said = error.stderr().to_lowercase();
                said.contains("exist") && !said.contains("not exist")
                    || said.contains("exclusivity")
            }
            FaultError::Link(error) => error.is(nix::libc::EEXIST),
            FaultError::System { .. } => true,
            _ => false,
        }
    }

    pub(crate) fn unavailable(fault: &'static str, reason: impl Into<String>) -> FaultError {
        let reason = reason.into();
        FaultError::Unavailable { fault, reason }
    }

    pub(crate) fn system<E: Into<std::io::Error>>(
        what: impl Into<String>,
    ) -> impl FnOnce(E) -> FaultError {
        let what = what.into();
        move |source| FaultError::System {
            what,
            source: source.into(),
        }
    }
}
