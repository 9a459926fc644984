//! Creates the disk of a node, which takes seconds, or checks that the machine has mounted it.

use std::path::Path;

use faults::LatencyNeeds;
use node::blockdev::{DeviceNumber, FileSystem};
use node::devmapper::{self, DelayHandle};
use node::extradisk::{ExtraDisk, SpareDevice};
use node::loopdisk::{LoopDisk, LoopDiskSpec};
use tokio::task::JoinHandle;

use super::setup::{AgentSetup, disk_dir};
use super::wire::{DataLocation, FormatPermission, Layer};

/// A disk that is mounted for this node.
pub(super) enum OwnDisk {
    /// A loop device that is backed by a file on the machine.
    Loop(LoopDisk),
    /// A device of the machine.
    Extra(ExtraDisk),
}

/// Why a disk could not be made.
pub(super) enum DiskSetupError {
    /// A directory is used instead, and reported as a limitation.
    Limitation(String),
    /// The experiment names the device, so nothing else may be used.
    Refused(String),
}

/// A task that creates a disk. It yields `None` if only a directory is requested.
pub(super) type DiskTask = JoinHandle<Result<Option<OwnDisk>, DiskSetupError>>;

/// Starts to make the disk of a node.
pub(super) fn begin(disk: &DataLocation, layer: Layer, setup: &AgentSetup) -> Option<DiskTask> {
    let mount_point = disk_dir(&setup.options.dir);
    match disk.clone() {
        DataLocation::Shared => None,
        DataLocation::Own(size) => {
            let image_dir = setup.options.dir.clone();
            let spec = LoopDiskSpec {
                size,
                image_dir,
                mount_point,
            };
            let journal = setup.guardian.journal.clone();
            Some(tokio::task::spawn_blocking(move || {
                let made = match layer {
                    Layer::Latency(wish) if can_delay(wish) => {
                        LoopDisk::create_with_delay(&spec, &journal)
                    }
                    Layer::Latency(_) | Layer::None => LoopDisk::create(&spec),
                };
                match made {
                    Ok(disk) => Ok(Some(OwnDisk::Loop(disk))),
                    Err(error) => Err(DiskSetupError::Limitation(error.to_string())),
                }
            }))
        }
        DataLocation::Device(format) => Some(tokio::task::spawn_blocking(move || {
            let refused =
                |error: node::extradisk::ExtraDiskError| DiskSetupError::Refused(error.to_string());
            let spare = SpareDevice::look(&format.device).map_err(refused)?;
            match format.consent {
                FormatPermission::Missing => Ok(None),
                FormatPermission::Given => {
                    let disk = spare.format(&mount_point).map_err(refused)?;
                    Ok(Some(OwnDisk::Extra(disk)))
                }
            }
        })),
    }
}

/// Fails unless a file system is mounted at `dir`. Its device is not checked, because names can change at boot.
pub(super) fn check_mounted(dir: &Path) -> Result<(), String> {
    match FileSystem::of(dir) {
        Some(found) if dir.canonicalize().is_ok_and(|dir| dir == found.mount_point) => Ok(()),
        found => Err(format!(
            "no disk is mounted at {}, so the data would go to {}: mount the data disk there, or run the playbook again",
            dir.display(),
            found.map_or("another disk".to_owned(), |found| found.to_string())
        )),
    }
}

/// Returns whether dm-delay is wanted for the disk and available.
fn can_delay(wish: LatencyNeeds) -> bool {
    wish.prefers_device(node::facts::tick()) && devmapper::available().is_yes()
}

impl OwnDisk {
    /// Returns the underlying dm-delay device, if the disk has one.
    pub(super) fn delay(&self) -> Option<DelayHandle> {
        match self {
            OwnDisk::Loop(disk) => disk.delay(),
            OwnDisk::Extra(_) => None,
        }
    }

    /// Returns the device number, if the whole device belongs to this node.
    pub(super) fn number(&self) -> Option<DeviceNumber> {
        match self {
            OwnDisk::Loop(disk) => Some(disk.number()),
            OwnDisk::Extra(_) => None,
        }
    }

    /// Unmounts the disk, which must have no open files.
    pub(super) fn unmount(self) -> Result<(), String> {
        match self {
            OwnDisk::Loop(disk) => disk.unmount().map_err(|error| error.to_string()),
            OwnDisk::Extra(disk) => disk.unmount().map_err(|error| error.to_string()),
        }
    }
}
