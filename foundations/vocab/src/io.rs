//! Helpers for I/O errors that are caused by signals, or by full or read-only disks.

use std::io;

/// Whether a write failed because its file system is full or read-only.
pub fn is_out_of_storage(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    matches!(
        error.kind(),
        StorageFull | QuotaExceeded | ReadOnlyFilesystem
    )
}

/// Repeats `call` while it is interrupted.
///
/// Linux does not restart a read from a socket with a timeout, even after a signal that nobody handles.
///
/// # Errors
/// Any other error of `call`.
pub fn uninterrupted<T>(mut call: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match call() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind::{Interrupted, TimedOut};

    use super::*;

    #[test]
    fn retries_only_interrupted_calls() {
        let mut errors = [Interrupted, Interrupted, TimedOut].into_iter();
        let result = uninterrupted(|| errors.next().map_or(Ok(()), |kind| Err(kind.into())));
        assert_eq!(result.unwrap_err().kind(), TimedOut);
    }
}
