//! Mounts, for the modules that make namespaces and disks.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, mount, umount2};

use crate::error::{SystemError, cannot};
use crate::tag;

const NONE: Option<&str> = None;

/// Stops future mounts from propagating out of the calling thread's mount namespace.
pub(crate) fn keep_private() -> nix::Result<()> {
    let flags = MsFlags::MS_REC | MsFlags::MS_PRIVATE;
    mount(NONE, "/", NONE, flags, NONE)
}

/// Mounts a `/proc` that fits the calling process's PID namespace.
pub(crate) fn mount_proc() -> nix::Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, NONE)
}

/// Mounts the ext4 file system on a device.
pub(crate) fn mount_ext4(device: &Path, at: &Path) -> Result<(), SystemError> {
    let flags = MsFlags::MS_NOATIME | MsFlags::MS_NODEV | MsFlags::MS_NOSUID;
    mount(Some(device), at, Some("ext4"), flags, NONE).map_err(cannot(format!(
        "mount {} on {}",
        device.display(),
        at.display()
    )))
}

/// Unmounts a file system; `EBUSY` while a file on it is open.
pub(crate) fn unmount(at: &Path) -> Result<(), SystemError> {
    umount2(at, MntFlags::empty()).map_err(cannot(format!("unmount {}", at.display())))
}

/// The mount points of our FUSE file systems, as the process with this directory in `/proc` sees them.
pub(crate) fn layers(process: &Path) -> io::Result<Vec<PathBuf>> {
    let layer = |line: &str| {
        let (mount, source) = line.split_once(" - ")?;
        let at = mount.split(' ').nth(4)?;
        let is_ours = source.split(' ').take(2).eq(["fuse", tag::LAYER]);
        is_ours.then(|| PathBuf::from(unescape(at)))
    };
    let mounts = fs::read(process.join("mountinfo"))?;
    let mounts = String::from_utf8_lossy(&mounts);
    Ok(mounts.lines().filter_map(layer).collect())
}

/// Undoes the octal escapes of blanks in mountinfo.
pub(crate) fn unescape(text: &str) -> String {
    text.replace("\\040", " ")
        .replace("\\011", "\t")
        .replace("\\012", "\n")
        .replace("\\134", "\\")
}
