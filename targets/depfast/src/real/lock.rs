//! The lock that keeps a second process out of a data directory.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::Path;
use std::thread;
use std::time::Duration;

/// A process that was just killed keeps its lock until its last write to the disk has returned.
const ATTEMPTS: u32 = 50;
const PAUSE: Duration = Duration::from_millis(20);

/// The exclusive use of a directory. It ends when this value is dropped or the process ends, however that happens.
///
/// The lock is an `flock` on the directory itself, so it changes no file and leaves nothing stale behind.
#[derive(Debug)]
pub struct DirectoryLock {
    _directory: File,
}

impl DirectoryLock {
    /// Creates the directory if need be, and locks it.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be opened, or somebody else still holds its lock after a second. The latter is an
    /// error of kind [`ResourceBusy`](io::ErrorKind::ResourceBusy).
    pub fn acquire(path: &Path) -> io::Result<Self> {
        let named = |error: io::Error| {
            let text = format!("cannot use the data directory {}: {error}", path.display());
            io::Error::new(error.kind(), text)
        };
        fs::create_dir_all(path).map_err(named)?;
        let directory = File::open(path).map_err(named)?;
        for _ in 0..ATTEMPTS {
            match directory.try_lock() {
                Ok(()) => {
                    return Ok(Self {
                        _directory: directory,
                    });
                }
                Err(TryLockError::WouldBlock) => thread::sleep(PAUSE),
                Err(TryLockError::Error(error)) => return Err(named(error)),
            }
        }
        let text = format!(
            "another process is using the data directory {}. Either this replica is running already, or two replicas were \
             given the same directory. Nothing was changed",
            path.display()
        );
        Err(io::Error::new(io::ErrorKind::ResourceBusy, text))
    }
}
