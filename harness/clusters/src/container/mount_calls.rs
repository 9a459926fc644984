//! The system calls that create, attach and protect mounts.

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::path::Path;
use std::{fs, io};

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::{NixPath, libc};

/// The options of `mount` that are flags, each with the word that sets it and the word that clears it.
const FLAGS: [(MsFlags, &str, &str); 7] = [
    (MsFlags::MS_RDONLY, "ro", "rw"),
    (MsFlags::MS_NOSUID, "nosuid", "suid"),
    (MsFlags::MS_NODEV, "nodev", "dev"),
    (MsFlags::MS_NOEXEC, "noexec", "exec"),
    (MsFlags::MS_NOATIME, "noatime", "atime"),
    (MsFlags::MS_NODIRATIME, "nodiratime", "diratime"),
    (MsFlags::MS_RELATIME, "relatime", "norelatime"),
];

/// Mounts a new file system with options as for `mount -o`. As in Docker, `nosuid`, `nodev` and `noexec` are the default.
pub(super) fn mount_new(kind: &str, target: impl AsRef<Path>, options: &str) -> io::Result<()> {
    let (mut flags, mut data) = (
        MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC,
        Vec::new(),
    );
    for option in options
        .split(',')
        .filter(|option| !["", "defaults"].contains(option))
    {
        match FLAGS
            .iter()
            .find(|(_, set, clear)| [*set, *clear].contains(&option))
        {
            Some((flag, set, _)) => flags.set(*flag, option == *set),
            None => data.push(option),
        }
    }
    fs::create_dir_all(&target)?;
    Ok(mount(
        Some(kind),
        target.as_ref(),
        Some(kind),
        flags,
        Some(data.join(",").as_str()),
    )?)
}

/// Returns a detached copy of the mounts at and below a path.
pub(super) fn open_tree(path: &Path) -> io::Result<OwnedFd> {
    let flags = libc::OPEN_TREE_CLONE | libc::OPEN_TREE_CLOEXEC | libc::AT_RECURSIVE as u32;
    // SAFETY: the path outlives the call, and the descriptor that it returns is new.
    unsafe {
        let tree = path.with_nix_path(|path| {
            libc::syscall(libc::SYS_open_tree, libc::AT_FDCWD, path.as_ptr(), flags)
        })?;
        Ok(OwnedFd::from_raw_fd(Errno::result(tree)? as i32))
    }
}

pub(super) fn move_mount(tree: &OwnedFd, target: &Path) -> io::Result<()> {
    // SAFETY: both paths outlive the call.
    let moved = target.with_nix_path(|target| unsafe {
        libc::syscall(
            libc::SYS_move_mount,
            tree.as_raw_fd(),
            c"".as_ptr(),
            libc::AT_FDCWD,
            target.as_ptr(),
            libc::MOVE_MOUNT_F_EMPTY_PATH,
        )
    })?;
    Ok(Errno::result(moved).map(drop)?)
}

/// Makes a mount read-only. The mounts below it stay writable.
pub(super) fn protect(path: &Path) -> io::Result<()> {
    let attributes = libc::mount_attr {
        attr_set: libc::MOUNT_ATTR_RDONLY,
        attr_clr: 0,
        propagation: 0,
        userns_fd: 0,
    };
    // SAFETY: the path and the attributes outlive the call.
    let set = path.with_nix_path(|path| unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            path.as_ptr(),
            0,
            &raw const attributes,
            size_of_val(&attributes),
        )
    })?;
    match Errno::result(set) {
        Err(Errno::ENOSYS) => Err(io::Error::other("containers need Linux 5.12 or newer")),
        set => Ok(set.map(drop)?),
    }
}
