//! The device or FUSE layer that `disk.latency` and `disk.stall` require. It must be in place before the servers start.

use std::path::{Path, PathBuf};

use node::devmapper::{DelayHandle, Delays};
use vocab::units::Span;

use super::layer::LatencyLayer;
use crate::disk::latency::{DelayedBy, Hold};
use crate::disk::selection::{DelayedOperations, OperationCounts, Selection};
use crate::error::FaultError;

/// The mechanism that delays operations on a node's data. Clones refer to the same layer or device.
#[derive(Debug, Clone)]
pub enum DiskDelay {
    /// A FUSE layer over the data directory.
    Layer(LatencyLayer),
    /// A `dm-delay` device below the file system.
    Device(LatencyDevice),
}

/// A node's private disk with a `dm-delay` device.
#[derive(Debug, Clone)]
pub struct LatencyDevice {
    /// A directory on the disk.
    pub dir: PathBuf,
    /// Sets the delays of the device.
    pub device: DelayHandle,
}

impl DiskDelay {
    /// Returns the directory whose files are affected by the delay.
    pub fn dir(&self) -> &Path {
        match self {
            DiskDelay::Layer(layer) => layer.dir(),
            DiskDelay::Device(device) => &device.dir,
        }
    }

    /// Returns the backend, which is never `Auto`.
    pub fn means(&self) -> DelayedBy {
        match self {
            DiskDelay::Layer(_) => DelayedBy::Fuse,
            DiskDelay::Device(_) => DelayedBy::DmDelay,
        }
    }

    /// Sets the delay, or removes it if it is zero. Returns a description of where and how it is applied.
    pub(crate) fn delay(&self, hold: Hold, selection: &Selection) -> Result<String, FaultError> {
        match self {
            DiskDelay::Layer(layer) => {
                let state = layer.delay(hold, selection.clone())?;
                let dir = layer.dir().display();
                Ok(format!("{dir} ({} priority)", state.priority))
            }
            DiskDelay::Device(LatencyDevice { device, .. }) => {
                let Hold::For(delay) = hold else {
                    return Err(FaultError::unavailable(
                        "disk.stall",
                        "dm-delay cannot stall a disk",
                    ));
                };
                let transfers = match selection.on {
                    DelayedOperations::Fsync => Span::ZERO,
                    DelayedOperations::All => delay,
                };
                device.set(Delays {
                    read: transfers,
                    write: transfers,
                    flush: delay,
                })?;
                Ok(device.name().to_owned())
            }
        }
    }

    /// The operations that were counted so far.
    pub(crate) fn counted(&self, on: DelayedOperations) -> Result<OperationCounts, FaultError> {
        match self {
            DiskDelay::Layer(layer) => Ok(layer.state()?.counts),
            DiskDelay::Device(LatencyDevice { device, .. }) => {
                let passed = device.passed()?;
                let delayed = match on {
                    DelayedOperations::Fsync => passed.flushes,
                    DelayedOperations::All => passed.flushes + passed.transfers,
                };
                Ok(OperationCounts {
                    delayed,
                    ..OperationCounts::default()
                })
            }
        }
    }

    /// The operations since an earlier count.
    pub(crate) fn counted_since(
        &self,
        counted: OperationCounts,
        on: DelayedOperations,
    ) -> Result<OperationCounts, FaultError> {
        match self {
            // The device counts all operations, even while it does not delay them.
            DiskDelay::Device(LatencyDevice { device, .. })
                if device.delays()? == Delays::default() =>
            {
                Ok(OperationCounts::default())
            }
            _ => Ok(self.counted(on)?.since(counted)),
        }
    }
}
