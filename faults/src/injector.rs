//! What carries a fault out on a node, and the parts that several faults share.

pub(crate) mod both_directions;
pub(crate) mod competitor;
pub(crate) mod cpu_window;
pub(crate) mod delay_line;
pub(crate) mod delayed_disk;
pub(crate) mod disk_limit;
mod disk_window;
mod divert;
pub(crate) mod duty;
pub(crate) mod flooded_budget;
pub(crate) mod link_probe;
pub(crate) mod new_processes;
mod placement;
pub(crate) mod qdisc;
mod redirect;
pub(crate) mod synced_write;

use std::time::Duration;

use crate::error::FaultError;
use crate::kinds::FaultType;
use crate::reading::Reading;

/// An injector, or why there can be none: the context lacks what the back end needs, or the parameters do not fit the node.
pub(crate) type InjectorResult = Result<Box<dyn Injector>, FaultError>;

/// One fault on one node, by one back end.
pub(crate) trait Injector: Send {
    /// Makes the node slow; the undo of each change is in the journal before it. Says what was set, in absolute values.
    fn inject(&mut self) -> Result<String, FaultError>;

    /// Goes over to another severity, and says what was set; `None` if the fault must be prepared again for that.
    fn change(&mut self, _kind: &FaultType) -> Result<Option<String>, FaultError> {
        Ok(None)
    }

    /// Restarts the measurement.
    fn mark(&mut self) {}

    /// Measures, over the time since the last mark. For what the fault makes slow it waits no longer than `patience`.
    fn probe(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError>;

    /// The part of [`Injector::probe`] that adds no traffic or writes of its own, and so fits into a short window.
    fn probe_passively(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        Ok(Vec::new())
    }

    /// Restores what was before; fine when nothing is active.
    fn clear(&mut self) -> Result<(), FaultError>;

    /// Ends the fault, but may keep what slows nothing and takes long to remove or to measure. Says whether it has kept something.
    fn suspend(&mut self) -> Result<bool, FaultError> {
        self.clear().map(|()| false)
    }
}
