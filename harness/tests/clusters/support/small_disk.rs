//! A tiny in-memory file system.

use std::fs;
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, mount, umount2};

/// A file system that is unmounted on drop. It is visible only to the mounting thread and its children, and needs root.
pub struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts a file system of `size` bytes at a new directory.
    pub fn mount(path: &Path, size: u64) -> SmallDisk {
        super::enter_private_mount_namespace();
        fs::create_dir(path).unwrap();
        let disk = SmallDisk(path.to_owned());
        disk.set(MsFlags::empty(), size);
        disk
    }

    /// Changes the size of the file system.
    pub fn resize(&self, size: u64) {
        self.set(MsFlags::MS_REMOUNT, size);
    }

    fn set(&self, flags: MsFlags, size: u64) {
        let (tmpfs, size) = (Some("tmpfs"), format!("size={size}"));
        mount(tmpfs, &self.0, tmpfs, flags, Some(size.as_str())).unwrap();
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        umount2(&self.0, MntFlags::MNT_DETACH).unwrap();
    }
}
