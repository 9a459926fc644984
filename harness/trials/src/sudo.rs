//! Gives the results of `sudo depbench …` to the user who typed it, so that the next command works without sudo.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, openat};
use nix::libc;
use nix::sys::stat::Mode;

/// Changes the owner of a command's output when it is dropped. Without sudo, it does nothing.
#[must_use = "the output changes its owner when this is dropped"]
pub struct Handover(Option<Output>);

struct Output {
    /// The directory that holds the output, and that the user can write to.
    parent: File,
    name: PathBuf,
    uid: u32,
    gid: u32,
}

impl Handover {
    /// Creates a handover for a file or directory that is about to be created, and for the directories above it that do
    /// not exist yet. A path that exists keeps its owner, because it may hold files that are not ours.
    pub fn of_new(path: &Path) -> Handover {
        let missing = path
            .ancestors()
            .take_while(|path| path.file_name().is_some() && path.symlink_metadata().is_err());
        Handover(missing.last().and_then(Output::at))
    }

    /// Creates a handover for an existing directory that is known to hold results.
    pub fn of_results(dir: &Path) -> Handover {
        Handover(dir.canonicalize().ok().as_deref().and_then(Output::at))
    }
}

impl Drop for Handover {
    fn drop(&mut self) {
        if let Some(output) = &self.0 {
            // The output may never have been written, and some file systems have no owners.
            let _ = output.chown_tree(&output.parent, output.name.as_os_str());
        }
    }
}

impl Output {
    /// Returns `None` without sudo, or in a directory where the user could not have created the output.
    fn at(path: &Path) -> Option<Output> {
        let id = |name| std::env::var(name).ok()?.parse::<u32>().ok();
        let (uid, gid) = (id("SUDO_UID")?, id("SUDO_GID")?);
        let parent = File::open(std::path::absolute(path).ok()?.parent()?).ok()?;
        let metadata = parent.metadata().ok()?;
        let is_writable = metadata.uid() == uid
            || (metadata.gid() == gid && metadata.mode() & libc::S_IWGRP != 0)
            || metadata.mode() & libc::S_IWOTH != 0;
        let name = path.file_name()?.into();
        (nix::unistd::geteuid().is_root() && is_writable).then_some(Output {
            parent,
            name,
            uid,
            gid,
        })
    }

    /// Changes the owner recursively. It works on open files and skips symbolic and hard links, so that nothing outside
    /// the output is affected.
    fn chown_tree(&self, parent: &File, name: &OsStr) -> io::Result<()> {
        let flags = OFlag::O_RDONLY | OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC;
        let file = File::from(openat(parent, name, flags, Mode::empty())?);
        let metadata = file.metadata()?;
        if metadata.is_dir() {
            for entry in std::fs::read_dir(format!("/proc/self/fd/{}", file.as_raw_fd()))? {
                // A symbolic link fails here, and must not keep the other entries from being handed over.
                let _ = self.chown_tree(&file, &entry?.file_name());
            }
        }
        if metadata.uid() == 0
            && (metadata.is_dir() || (metadata.is_file() && metadata.nlink() == 1))
        {
            fchown(&file, Some(self.uid), Some(self.gid))?;
        }
        Ok(())
    }
}
