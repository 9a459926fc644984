//! Ownership and privileges of files. The kernel has checked the caller's permissions before a request arrives.

use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};

use fuser::Request;
use nix::unistd::{Gid, Uid, setfsgid, setfsuid};

/// Lets the threads that are started from now on keep their capabilities in [`as_caller`], and returns whether they may. A request
/// lacks the caller's supplementary groups, so a second check of permissions would refuse too much.
pub(super) fn keep_capabilities() -> bool {
    // SAFETY: system calls with plain numbers.
    unsafe {
        let bits = libc::prctl(libc::PR_GET_SECUREBITS) | libc::SECBIT_NO_SETUID_FIXUP;
        libc::prctl(libc::PR_SET_SECUREBITS, bits as libc::c_ulong) == 0
    }
}

/// Makes the files that `create` creates belong to the caller.
pub(super) fn as_caller<T>(request: &Request, create: impl FnOnce() -> T) -> T {
    let group = setfsgid(Gid::from_raw(request.gid()));
    let user = setfsuid(Uid::from_raw(request.uid()));
    let created = create();
    setfsuid(user);
    setfsgid(group);
    created
}

/// Clears the setuid and setgid bits, as the disk would do if the unprivileged caller itself changed the file.
pub(super) fn clear_set_id(file: &File) -> io::Result<()> {
    let mode = file.metadata()?.mode();
    let bits = match mode & libc::S_IXGRP {
        0 => libc::S_ISUID,
        _ => libc::S_ISUID | libc::S_ISGID,
    };
    match mode & bits {
        0 => Ok(()),
        _ => file.set_permissions(Permissions::from_mode(mode & !bits)),
    }
}
