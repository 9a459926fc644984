//! Errors of system calls.

use std::io;

/// A failed system operation, with a description of the attempt.
#[derive(Debug, thiserror::Error)]
#[error("cannot {attempt}: {source}")]
pub struct SystemError {
    attempt: String,
    source: io::Error,
}

impl SystemError {
    /// Whether the kernel answered with this error number.
    pub fn is(&self, errno: i32) -> bool {
        self.source.raw_os_error() == Some(errno)
    }
}

/// Returns a closure for `map_err` that names the failed operation, such as `mount /dev/loop0 on /mnt`.
pub(crate) fn cannot<E: Into<io::Error>>(
    attempt: impl Into<String>,
) -> impl FnOnce(E) -> SystemError {
    let attempt = attempt.into();
    move |error| SystemError {
        attempt,
        source: error.into(),
    }
}

/// Whether a file is gone, or the cgroup (`ENODEV`) or process (`ESRCH`) that it describes.
pub(crate) fn is_gone(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::NotFound
        || matches!(error.raw_os_error(), Some(libc::ENODEV | libc::ESRCH))
}

/// Treats a removal as successful if the object was already gone.
pub(crate) fn ignore_missing(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if is_gone(&error) => Ok(()),
        result => result,
    }
}
