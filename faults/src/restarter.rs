use std::fmt;
use std::sync::Arc;

use node::identity::ProcessId;

/// The part of the agent that started the servers; `process.kill` has it start them again.
pub trait RestartServers: Send + Sync {
    /// Announces that a server is about to be killed on purpose. Its exit must not be reported, and the information
    /// needed to restart it must be kept.
    ///
    /// # Errors
    /// Fails if the process is not a known server.
    fn expect_end(&self, server: ProcessId) -> Result<(), String>;

    /// Restarts a server that was killed on purpose, and blocks until it has started. A repeated call returns the
    /// running process. Returns `None` if all servers are about to be stopped anyway.
    ///
    /// # Errors
    /// Fails if the server cannot be started.
    fn restart(&self, server: ProcessId) -> Result<Option<ProcessId>, String>;

    /// Returns the process that replaced a killed server, if there is one. Faults continue with that process.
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
