//! Extended attributes, for which `nix` has no wrappers. With an empty buffer, `get` and `list` return the size that they need.

use std::ffi::{OsStr, c_char};
use std::io;
use std::path::Path;

use nix::NixPath;
use nix::errno::Errno;

const ACCESS_ACL: &str = "system.posix_acl_access";
pub(super) const DEFAULT_ACL: &str = "system.posix_acl_default";

fn call(
    path: &Path,
    name: &OsStr,
    call: impl FnOnce(*const c_char, *const c_char) -> isize,
) -> io::Result<usize> {
    let result = path.with_nix_path(|path| {
        name.with_nix_path(|name| Errno::result(call(path.as_ptr(), name.as_ptr())))
    })??;
    Ok(result?.cast_unsigned())
}

pub(super) fn get(path: &Path, name: &OsStr, value: &mut [u8]) -> io::Result<usize> {
    // SAFETY: the strings and the buffer are valid during the call.
    let length = call(path, name, |path, name| unsafe {
        libc::getxattr(path, name, value.as_mut_ptr().cast(), value.len())
    });
    length.map_err(|error| match error.raw_os_error() {
        // The kernel reads ACLs to check permissions, and would deny all access on a disk that does not support them.
        Some(libc::EOPNOTSUPP) if name == ACCESS_ACL || name == DEFAULT_ACL => {
            Errno::ENODATA.into()
        }
        _ => error,
    })
}

pub(super) fn list(path: &Path, names: &mut [u8]) -> io::Result<usize> {
    // SAFETY: the string and the buffer are valid during the call.
    call(path, OsStr::new(""), |path, _| unsafe {
        libc::listxattr(path, names.as_mut_ptr().cast(), names.len())
    })
}

pub(super) fn set(path: &Path, name: &OsStr, value: &[u8], flags: i32) -> io::Result<()> {
    // SAFETY: the strings and the value are valid during the call.
    call(path, name, |path, name| unsafe {
        libc::setxattr(path, name, value.as_ptr().cast(), value.len(), flags) as isize
    })
    .map(drop)
}

pub(super) fn remove(path: &Path, name: &OsStr) -> io::Result<()> {
    // SAFETY: the strings are valid during the call.
    call(path, name, |path, name| unsafe {
        libc::removexattr(path, name) as isize
    })
    .map(drop)
}
