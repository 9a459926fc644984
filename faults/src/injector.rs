//! The `Injector` trait, and the building blocks that several faults share.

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

/// The result of creating an injector, which fails if the context lacks something that the backend needs or the
/// parameters do not suit the node.
pub(crate) type InjectorResult = Result<Box<dyn Injector>, FaultError>;

/// Injects one fault into one node with one backend.
pub(crate) trait Injector: Send {
    /// Injects the fault, journaling each undo before its change. Returns the applied settings in absolute values.
    fn inject(&mut self) -> Result<String, FaultError>;

    /// Changes the severity in place and describes the new settings. Returns `None` if the fault must be prepared again
    /// instead.
    fn change(&mut self, _kind: &FaultType) -> Result<Option<String>, FaultError> {
        Ok(None)
    }

    /// Restarts the measurement.
    fn mark(&mut self) {}

    /// Takes the readings for the time since the last mark, waiting at most `patience` for delayed operations.
    fn probe(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError>;

    /// The part of [`Injector::probe`] that adds no traffic or writes of its own, and so fits into a short window.
    fn probe_passively(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        Ok(Vec::new())
    }

    /// Restores the original state. This also succeeds if the fault is not active.
    fn clear(&mut self) -> Result<(), FaultError>;

    /// Ends the fault, but may keep harmless state that is slow to remove or to measure. Returns whether any was kept.
    fn suspend(&mut self) -> Result<bool, FaultError> {
        self.clear().map(|()| false)
    }
}
