//! System calls that signals interrupt.

use std::io;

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
    fn only_interruptions_are_repeated() {
        let mut errors = [Interrupted, Interrupted, TimedOut].into_iter();
        let result = uninterrupted(|| errors.next().map_or(Ok(()), |kind| Err(kind.into())));
        assert_eq!(result.unwrap_err().kind(), TimedOut);
    }
}
