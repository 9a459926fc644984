//! Temporary swap space on a loop device, so that a memory limit slows a process instead of killing it.
//!
//! Swap space is global and outlives the process that added it, so its removal is recorded in the journal. Nothing else
//! needs an undo: the loop device detaches itself when it is unused, and its backing file is unlinked.

use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::unistd::SysconfVar;
use vocab::units::Bytes;

use crate::blockdev::DeviceNumber;
use crate::error::cannot;
use crate::journal::{Journal, JournalEntry, OwnerMark, Undo};
use crate::loopdisk::{self, LoopDevice, LoopDiskError};
use crate::procfs;

/// Swap space that is ready, but not in use.
#[derive(Debug)]
pub struct SwapDisk {
    device: LoopDevice,
    image: u64,
}

/// The offset of the swap header. The signature and a version that all kernels support are defined below.
const HEADER: u64 = 1024;
const SIGNATURE: &[u8] = b"SWAPSPACE2";
const VERSION: u32 = 1;

/// The part of the first page that holds the owner's mark. It is meant for a list of bad pages, and there are none.
const MARK: Range<usize> = 1536..4080;

impl SwapDisk {
    /// Makes swap space of `size` in a file in the journal.
    ///
    /// # Errors
    /// Fails if loop devices are inaccessible (root is needed), there is no room, or the file system has no direct I/O.
    pub fn make(journal: &Journal, size: Bytes) -> Result<SwapDisk, LoopDiskError> {
        let dir = journal.dir();
        let image = loopdisk::reserve(dir, size)?;
        let page = procfs::system(SysconfVar::PAGE_SIZE, 4096);
        let format = || -> io::Result<u64> {
            let last_page = (size.0 / page).saturating_sub(1) as u32;
            // Version, last page, number of bad pages.
            for (index, word) in [VERSION, last_page, 0].into_iter().enumerate() {
                image.write_all_at(&word.to_ne_bytes(), HEADER + index as u64 * 4)?;
            }
            let mark = journal.mark().text();
            if mark.len() <= MARK.len() {
                image.write_all_at(mark.as_bytes(), MARK.start as u64)?;
            }
            image.write_all_at(SIGNATURE, page - SIGNATURE.len() as u64)?;
            image.sync_all()?;
            Ok(image.metadata()?.ino())
        };
        let inode = format().map_err(cannot("write the header of a swap area"))?;
        let device = LoopDevice::attach(&image)?;
        // Otherwise the device needs memory to free memory, and blocks for good under the very limit that it should relieve.
        if !device.is_direct() {
            let dir = dir.to_owned();
            return Err(LoopDiskError::NoDirectIo { dir });
        }
        Ok(SwapDisk {
            device,
            image: inode,
        })
    }

    /// Returns the swap disks of all nodes on this machine, in use or not. The kernel may put a node's pages on any of them.
    pub fn all() -> Vec<DeviceNumber> {
        let disks = fs::read_dir("/sys/block").into_iter().flatten().flatten();
        disks
            .filter(|disk| disk.path().join("loop").exists())
            .filter_map(|disk| own_swap_device(&Path::new("/dev").join(disk.file_name())))
            .collect()
    }

    /// Returns the path of the loop device, such as `/dev/loop0`.
    pub fn device(&self) -> &Path {
        self.device.path()
    }

    /// Enables the swap space until the returned entry is undone.
    pub fn enable_swap(&self, journal: &Journal) -> Result<JournalEntry, LoopDiskError> {
        let undo = Undo::SwapOff {
            device: self.device().to_owned(),
            image: self.image,
        };
        let entry = journal.record(undo)?;
        match swapon(self.device()) {
            Ok(()) => Ok(entry),
            Err(error) => {
                entry.undone()?;
                let attempt = format!("swap to {}", self.device().display());
                Err(cannot(attempt)(error).into())
            }
        }
    }
}

/// Returns the number of a loop device, if it is one of ours and holds swap space.
fn own_swap_device(path: &Path) -> Option<DeviceNumber> {
    loopdisk::owned_image_inode(path).ok()??;
    let (device, mut found) = (File::open(path).ok()?, [0; SIGNATURE.len()]);
    let page = procfs::system(SysconfVar::PAGE_SIZE, 4096);
    device
        .read_exact_at(&mut found, page - SIGNATURE.len() as u64)
        .ok()?;
    let number = DeviceNumber::of(device.metadata().ok()?.rdev());
    (found == SIGNATURE).then_some(number)
}

/// Returns the undos of our swap spaces that are in use, with their owners.
pub(crate) fn marked() -> Vec<(OwnerMark, Undo)> {
    let find = |line: &str| {
        // The directory is not shown if the mount namespace that enabled the swap space has ended.
        let name = line.split([' ', '\t', '\\']).next()?.rsplit('/').next()?;
        let device = Some(Path::new("/dev").join(name)).filter(|path| is_loop(path))?;
        let image = loopdisk::owned_image_inode(&device).ok()??;
        let mut text = vec![0; MARK.len()];
        let file = File::open(&device).ok()?;
        file.read_exact_at(&mut text, MARK.start as u64).ok()?;
        let owner = OwnerMark::parse(text.split(|byte| *byte == 0).next()?)?;
        Some((owner, Undo::SwapOff { device, image }))
    };
    let swaps = fs::read_to_string("/proc/swaps").unwrap_or_default();
    swaps.lines().filter_map(find).collect()
}

/// Disables swap space that [`SwapDisk::enable_swap`] enabled, if it is still in use.
pub(crate) fn swap_off(device: &Path, image: u64) -> io::Result<()> {
    // The loop device may serve another program's file by now.
    if loopdisk::owned_image_inode(device)? != Some(image) {
        return Ok(());
    }
    let path = CString::new(device.as_os_str().as_bytes())?;
    let deadline = Instant::now() + SWAPOFF_TIMEOUT;
    loop {
        // SAFETY: the path is a string that outlives the call.
        match Errno::result(unsafe { libc::swapoff(path.as_ptr()) }) {
            Ok(_) | Err(Errno::EINVAL) => return Ok(()),
            Err(Errno::ENOMEM) if Instant::now() < deadline => sleep(Duration::from_millis(100)),
            Err(error) => return Err(error.into()),
        }
    }
}

/// Swap space serves the whole machine. Another program's pages come back only when its own memory limit leaves room for them.
const SWAPOFF_TIMEOUT: Duration = Duration::from_secs(5);

fn swapon(device: &Path) -> io::Result<()> {
    let path = CString::new(device.as_os_str().as_bytes())?;
    // SAFETY: the path is a string that outlives the call.
    Errno::result(unsafe { libc::swapon(path.as_ptr(), 0) })?;
    Ok(())
}

/// Whether `path` can be a device of ours.
pub(crate) fn is_loop(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str());
    let number = name.and_then(|name| name.strip_prefix("loop"));
    path.parent() == Some(Path::new("/dev"))
        && number.is_some_and(|number| number.parse::<u32>().is_ok())
}
