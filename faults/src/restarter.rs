use std::fmt;
use std::sync::Arc;

use node::identity::ProcessId;

/// The part of the agent that started the servers; `process.kill` has it start them again.
pub trait RestartServers: Send + Sync {
    /// Takes note that a server is about to be ended on purpose: its end must not be reported, and what is needed to start it
    /// again must be kept.
    ///
    /// # Errors
    /// It is no server of theirs.
    fn expect_end(&self, server: ProcessId) -> Result<(), String>;

    /// Starts a server again that has ended as expected; `None` if there is no more use for it, because all servers are
    /// about to be ended. Blocks until it is started. Again is fine: the running one is given.
    ///
    /// # Errors
    /// It cannot be started.
    fn restart(&self, server: ProcessId) -> Result<Option<ProcessId>, String>;

    /// The process that was started in place of a server that had been ended, which faults go on with; `None` if there is none.
    fn successor(&self, server: ProcessId) -> Option<ProcessId>;

    /// The processes that belong to the servers, but no longer descend from them.
    fn daemons(&self) -> Vec<ProcessId> {
        Vec::new()
    }
}

/// A shared [`RestartServers`].
#[derive(Clone)]
pub struct Restarter(Arc<dyn RestartServers>);

impl Restarter {
    /// Wraps the restarter so that several faults can share it.
    pub fn new(restarter: impl RestartServers + 'static) -> Restarter {
        Restarter(Arc::new(restarter))
    }

    pub(crate) fn get(&self) -> &dyn RestartServers {
        &*self.0
    }
}

impl fmt::Debug for Restarter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Restarter")
    }
}
