//! A private disk for a node: a loop device with a fully initialised ext4 file system.
//!
//! All nodes of one machine share its disk, so a disk fault on one would slow all. A loop device per node, with direct
//! I/O, can be throttled alone. Nothing has a name that could be left behind: the image is unlinked from the start, the
//! device clears itself when the last user closes it, and the file system is mounted only in the caller's mount namespace.

mod device;
mod image;

use std::path::{Path, PathBuf};

use vocab::units::Bytes;

use crate::blockdev::DeviceNumber;
use crate::devmapper::{DelayDevice, DelayHandle};
use crate::error::SystemError;
use crate::journal::{Journal, JournalError};
use crate::mount;
use crate::tool::{Tool, ToolCall, ToolError};
pub(crate) use device::{LoopDevice, owned_image_inode};
pub(crate) use image::reserve;

/// The parameters for creating a loop disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoopDiskSpec {
    /// The size of the disk; see [`LoopDiskSpec::DEFAULT_SIZE`].
    pub size: Bytes,
    /// The directory that holds the image. It should be on a real disk, so that measurements reflect one.
    pub image_dir: PathBuf,
    /// The directory to mount the disk on.
    pub mount_point: PathBuf,
}

impl LoopDiskSpec {
    /// The default size, which holds a minute of the fastest target's log and is quick to initialise.
    pub const DEFAULT_SIZE: Bytes = Bytes(512 << 20);
    /// The minimum size, below which ext4 has no useful journal.
    pub const MIN_SIZE: Bytes = Bytes(64 << 20);
}

/// A mounted disk. Dropping it leaves it mounted until the mount namespace ends. To unmount it earlier, call
/// [`LoopDisk::unmount`].
#[derive(Debug)]
pub struct LoopDisk {
    mount_point: PathBuf,
    device: PathBuf,
    number: DeviceNumber,
    is_direct: bool,
    delay: Option<Box<DelayDevice>>,
}

impl LoopDisk {
    /// Makes and mounts a disk. The image is written in full, so it takes as long as writing `size` bytes.
    ///
    /// Call this in the node's private mount namespace. Otherwise the mount outlives the caller.
    ///
    /// # Errors
    /// Fails if `mkfs.ext4` is missing, loop devices are inaccessible (root is needed), or there is no room.
    pub fn create(spec: &LoopDiskSpec) -> Result<LoopDisk, LoopDiskError> {
        LoopDisk::make(spec, None)
    }

    /// Like [`LoopDisk::create`], but adds a `dm-delay` device whose delays are initially zero.
    ///
    /// # Errors
    /// As for [`LoopDisk::create`], or the kernel has no such device.
    pub fn create_with_delay(
        spec: &LoopDiskSpec,
        journal: &Journal,
    ) -> Result<LoopDisk, LoopDiskError> {
        LoopDisk::make(spec, Some(journal))
    }

    fn make(spec: &LoopDiskSpec, journal: Option<&Journal>) -> Result<LoopDisk, LoopDiskError> {
        if spec.size < LoopDiskSpec::MIN_SIZE {
            return Err(LoopDiskError::TooSmall { size: spec.size });
        }
        // Check this first, because the remaining steps take seconds.
        if Tool::MkfsExt4.find().is_none() {
            return Err(LoopDiskError::Tool(ToolError::Missing {
                program: Tool::MkfsExt4,
            }));
        }
        let image = image::create(&spec.image_dir, spec.size)?;
        let device = LoopDevice::attach(&image)?;
        let over = |journal| DelayDevice::over(device.path(), device.number(), journal);
        let delay = journal.map(over).transpose()?;
        let top = delay.as_ref().map_or(device.path(), DelayDevice::path);
        make_file_system(top)?;
        mount::mount_ext4(top, &spec.mount_point)?;
        Ok(LoopDisk {
            mount_point: spec.mount_point.clone(),
            number: device.number(),
            is_direct: device.is_direct(),
            device: device.path().to_owned(),
            delay: delay.map(Box::new),
        })
    }

    /// Returns the directory on which the disk is mounted.
    pub fn mount_point(&self) -> &Path {
        &self.mount_point
    }

    /// Returns the path of the loop device, such as `/dev/loop0`.
    pub fn device(&self) -> &Path {
        &self.device
    }

    /// Returns the device number, for throttling.
    pub fn number(&self) -> DeviceNumber {
        self.number
    }

    /// Whether the disk has direct I/O. Without it, the page cache holds its blocks a second time.
    pub fn is_direct(&self) -> bool {
        self.is_direct
    }

    /// Returns the handle of the disk's `dm-delay` device, if it has one.
    pub fn delay(&self) -> Option<DelayHandle> {
        self.delay.as_ref().map(|device| device.handle())
    }

    /// Unmounts the disk, which also removes its devices and its image.
    ///
    /// # Errors
    /// `EBUSY` while a file on it is open.
    pub fn unmount(self) -> Result<(), LoopDiskError> {
        mount::unmount(&self.mount_point)?;
        Ok(self.delay.map_or(Ok(()), |device| device.remove())?)
    }
}

/// Everything is written now, so that no background thread of the file system writes into a measurement later.
fn make_file_system(device: &Path) -> Result<(), LoopDiskError> {
    let device = device.to_string_lossy();
    ToolCall::new(Tool::MkfsExt4)
        .args(["-q", "-F", "-m", "0"])
        .args(["-E", "lazy_itable_init=0,lazy_journal_init=0,nodiscard"])
        .args([device.as_ref()])
        .run()?;
    Ok(())
}

/// A disk could not be made.
#[derive(Debug, thiserror::Error)]
pub enum LoopDiskError {
    /// The size is too small for a file system.
    #[error("a disk of {size} is too small: at least {}", LoopDiskSpec::MIN_SIZE)]
    TooSmall {
        /// The size asked for.
        size: Bytes,
    },
    /// Swap space would go through the page cache.
    #[error(
        "cannot swap to a file in {}, because its file system has no direct I/O: put the state directory on a disk with ext4 or XFS, or give the machine swap space",
        dir.display()
    )]
    NoDirectIo {
        /// The directory of the image.
        dir: PathBuf,
    },
    /// `mkfs.ext4` is missing or has failed.
    #[error(transparent)]
    Tool(#[from] ToolError),
    /// The undo could not be recorded in the journal.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// A system call failed.
    #[error(transparent)]
    System(#[from] SystemError),
}
