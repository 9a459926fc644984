//! A label and a lock on a cgroup's directory, for processes that cannot find or read its owner's journal.

use std::ffi::{CStr, CString};
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::Flock;

use crate::journal::lock_if_free;

/// The attribute with plain text, which is the directory of the owner on a node's group.
pub(super) const TEXT: &CStr = c"user.depbench";

/// The attribute with the mark of the owner.
pub(super) const MARK: &CStr = c"user.depbench.mark";

/// The size of the read buffer, which is the kernel's limit for an attribute.
const MAX_LABEL_BYTES: usize = 64 << 10;

/// Stores a label in an extended attribute of the cgroup. Kernels before 5.7 do not support this.
pub(super) fn write(group: &Path, name: &CStr, text: &[u8]) -> io::Result<()> {
    let path = CString::new(group.as_os_str().as_bytes())?;
    let (name, value) = (name.as_ptr(), text.as_ptr().cast());
    // SAFETY: both strings and the text outlive the call, which reads as many bytes as the text has.
    Errno::result(unsafe { libc::setxattr(path.as_ptr(), name, value, text.len(), 0) })?;
    Ok(())
}

/// Returns the cgroup's label, if it has one.
pub(super) fn read(group: &Path, name: &CStr) -> Option<Vec<u8>> {
    let path = CString::new(group.as_os_str().as_bytes()).ok()?;
    let mut text = vec![0_u8; MAX_LABEL_BYTES];
    let (name, value) = (name.as_ptr(), text.as_mut_ptr().cast());
    // SAFETY: both strings outlive the call, which writes no more bytes than the buffer has.
    let length = unsafe { libc::getxattr(path.as_ptr(), name, value, text.len()) };
    text.truncate(usize::try_from(length).ok()?);
    Some(text)
}

/// Marks a group as in use by a shared lock, which lasts until this process and its forks have closed the file.
pub(super) fn hold(group: &Path) -> io::Result<File> {
    let file = File::open(group)?;
    file.lock_shared()?;
    Ok(file)
}

/// Locks a group that is not in use; `None` if it is.
pub(super) fn take(group: &Path) -> io::Result<Option<Flock<File>>> {
    lock_if_free(File::open(group)?)
}
