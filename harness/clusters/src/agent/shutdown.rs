//! Shutting an agent down: the reasons, and the undo of all its changes.

use std::time::Duration;

use node::guardian::GuardianHandle;

use super::outbox::ControllerLost;
use super::process::kill_namespace;
use super::resources::NodeResources;
use super::serve::Agent;
use super::setup::AgentSetup;
use super::wire::RequestId;

/// Why an agent ends.
pub(super) enum ShutdownReason {
    /// The controller said goodbye, with this request.
    Goodbye(RequestId),
    /// The controller closed the connection, or no longer reads from it.
    ControllerGone,
    /// The controller was silent for this long.
    LeaseOver(Duration),
    /// The controller sent a malformed frame.
    Garbled(String),
    /// The guardian was killed. If the agent were killed as well, nothing would undo its changes.
    GuardianDead,
    /// The agent received this termination signal.
    Signal(&'static str),
}

impl From<ControllerLost> for ShutdownReason {
    fn from(_: ControllerLost) -> ShutdownReason {
        ShutdownReason::ControllerGone
    }
}

impl ShutdownReason {
    /// The message for the controller; `None` if it already knows or is gone.
    pub(super) fn message(&self) -> Option<String> {
        match self {
            ShutdownReason::Goodbye(_) | ShutdownReason::ControllerGone => None,
            ShutdownReason::LeaseOver(length) => Some(format!(
                "it heard nothing for {length:?}: the controller or the network stalled for longer than the lease; over SSH, \
                 raise `lease` to tolerate such stalls"
            )),
            ShutdownReason::Garbled(error) => {
                Some(format!("it received an invalid message: {error}"))
            }
            ShutdownReason::GuardianDead => Some("its guardian was killed".to_owned()),
            ShutdownReason::Signal(name) => Some(format!("it got {name}")),
        }
    }
}

/// Undoes all changes, dependants first. The agent remembers them, so it needs no file of the journal. Returns the failures, which
/// the guardian retries before it looks at the machine, and the guardian's handle.
pub(super) fn undo(agent: Agent) -> (Vec<String>, GuardianHandle) {
    let Agent {
        setup: AgentSetup { options, guardian },
        resources,
        mut processes,
        mut faults,
        restarts,
        ..
    } = agent;
    // Faults that wait for a server to be restarted get an error.
    drop(restarts);
    let mut problems = faults.clear_all();
    problems.extend(processes.stop_all());
    if !options.isolation.is_shared() {
        problems.extend(kill_namespace().err());
    }
    let resources = resources.into_iter();
    problems.extend(resources.flat_map(NodeResources::tear_down));
    match guardian.journal.heal_own() {
        Ok(report) => problems.extend(report.problems()),
        Err(error) => problems.push(error.to_string()),
    }
    (problems, guardian)
}
