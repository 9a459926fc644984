//! Finds the mount that holds a directory.

use std::fmt;
use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use crate::mount::unescape;

/// A mounted file system. It is shown as `/dev/vdb (ext4)`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileSystem {
    /// Where it is mounted.
    pub mount_point: PathBuf,
    source: String,
    kind: String,
}

impl FileSystem {
    /// Returns the file system of `dir`, or `None` if the directory or its mount is not visible.
    pub fn of(dir: &Path) -> Option<FileSystem> {
        // A comparison of paths could find a mount that another one hides.
        let dir = File::open(dir).ok()?;
        let info =
            fs::read_to_string(format!("/proc/thread-self/fdinfo/{}", dir.as_raw_fd())).ok()?;
        let id = info
            .lines()
            .find_map(|line| line.strip_prefix("mnt_id:"))?
            .trim();
        let mounts = fs::read("/proc/thread-self/mountinfo").ok()?;
        let mounts = String::from_utf8_lossy(&mounts);
        let line = mounts
            .lines()
            .find(|line| line.split(' ').next() == Some(id))?;
        let (mount, source) = line.split_once(" - ")?;
        let (kind, source) = source.split_once(' ')?;
        Some(FileSystem {
            mount_point: unescape(mount.split(' ').nth(4)?).into(),
            source: unescape(source.split(' ').next()?),
            kind: kind.to_owned(),
        })
    }
}

impl fmt::Display for FileSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.source, self.kind)
    }
}
