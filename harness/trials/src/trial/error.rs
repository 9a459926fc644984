use clusters::NodeError;
use clusters::agent::wire::ExitCause;
use results::{InvalidCause, ResultsError};
use vocab::ids::NodeName;

use super::Objection;

/// The reason of [`TrialError::NotReadBack`] contains these words if no read was answered at all.
pub(crate) const NO_READS: &str = "every read of it failed";

/// An error that prevents a trial from producing results.
#[derive(Debug, thiserror::Error)]
pub enum TrialError {
    /// A member of the target could not be started.
    #[error("cannot start {target} on {node}: {reason}{}", package_hint(*.package))]
    Start {
        /// The system under test.
        target: String,
        /// The node on which the program was to run.
        node: NodeName,
        /// The cause and a remedy.
        reason: String,
        /// The package that provides the program.
        package: Option<&'static str>,
    },
    /// The login or the TLS settings do not fit a member.
    #[error("cannot connect to {target} on {node}: {reason}; check the target's `login` and `tls`")]
    Denied {
        /// The system under test.
        target: String,
        /// The node of the member.
        node: NodeName,
        /// What does not fit.
        reason: String,
    },
    /// The program that forms the group failed.
    #[error("{target} has not formed a group on {node}: {reason}")]
    NotFormed {
        /// The system under test.
        target: String,
        /// The node on which the program ran.
        node: NodeName,
        /// Why it failed.
        reason: String,
    },
    /// A member ended before the trial did.
    #[error("{target} on {node} ended by itself ({cause}){}", foreground_hint(*.may_have_detached))]
    Ended {
        /// The system under test.
        target: String,
        /// The node of the member that exited.
        node: NodeName,
        /// The exit code, the signal or another cause of the exit.
        cause: String,
        /// Whether the exit suggests that the program has daemonised.
        may_have_detached: bool,
    },
    /// The members run, but do not form one group.
    #[error("the members of {target} are not one group: {reason}")]
    NotOneGroup {
        /// The system under test.
        target: String,
        /// The evidence and a remedy.
        reason: String,
    },
    /// Reads did not return what had been written.
    #[error("a write to {target} cannot be read back: {reason}")]
    NotReadBack {
        /// The system under test.
        target: String,
        /// The results of the reads, and a remedy.
        reason: String,
    },
    /// Reads found the write, but not with the bytes that it had.
    #[error(
        "{target} does not return values as they were written: a value of {written} B was read back as {found}"
    )]
    ValueChanged {
        /// The system under test.
        target: String,
        /// The size of the written value in bytes.
        written: usize,
        /// The value that was read.
        found: history::Excerpt,
    },
    /// The leader needs no other member, although the target claims to write to a majority.
    #[error(
        "{target} does not wait for a majority, as `durability: fsync` claims: {leader} acknowledged writes while all its \
         followers were paused, and still did after {within}. If members get their votes later, raise `start_within`; if \
         replication is asynchronous, declare `durability: fsync-one`"
    )]
    NoMajority {
        /// The system under test.
        target: String,
        /// The member that acknowledged the writes.
        leader: NodeName,
        /// How long the followers were given to become voters.
        within: vocab::units::Span,
    },
    /// The target did not get ready.
    #[error("{target} was not ready within {within:?}: {roles}")]
    NotReady {
        /// The system under test.
        target: String,
        /// The time limit that expired.
        within: std::time::Duration,
        /// The last status of each member.
        roles: String,
    },
    /// The cluster broke before any fault, so the rest of the trial was not run.
    #[error("{}", .0.reason)]
    Broken(Objection),
    /// The load worker failed.
    #[error("the load failed: {0}")]
    Load(String),
    /// A load worker ended without reporting why, which says nothing about the experiment.
    #[error("the load worker on {node} ended early ({cause})")]
    WorkerDied {
        /// The client node.
        node: NodeName,
        /// The signal or the exit code.
        cause: ExitCause,
    },
    /// A fault could not be placed, injected, probed or cleared, or it had no effect.
    #[error("fault {fault}: {reason}")]
    Fault {
        /// The name of the fault in the experiment.
        fault: vocab::ids::FaultName,
        /// The kind of failure.
        cause: InvalidCause,
        /// A description of the failure.
        reason: String,
    },
    /// A node failed.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The results could not be written: the only error that ends the run.
    #[error(transparent)]
    Results(#[from] ResultsError),
}

fn package_hint(package: Option<&str>) -> String {
    package.map_or_else(String::new, |package| {
        format!(" (on Debian and Ubuntu the package {package} provides it)")
    })
}

fn foreground_hint(may_have_detached: bool) -> &'static str {
    if may_have_detached {
        ": if it goes into the background as a daemon, turn that off, because the program of `start` must stay in the \
             foreground"
    } else {
        ""
    }
}
