//! Locks on directories. The kernel releases them when their process ends.

use std::fs::File;
use std::io;
use std::path::Path;

use nix::fcntl::{Flock, FlockArg};

use super::RunError;

/// Locks a directory; `None` while another process has the lock.
pub fn try_lock(dir: &Path) -> io::Result<Option<Flock<File>>> {
    match Flock::lock(File::open(dir)?, FlockArg::LockExclusiveNonblock) {
        Ok(lock) => Ok(Some(lock)),
        Err((_, nix::Error::EWOULDBLOCK)) => Ok(None),
        Err((_, error)) => Err(error.into()),
    }
}

/// Locks the directory of a run, in which one run at a time writes.
pub(crate) fn lock_run(dir: &Path) -> Result<Flock<File>, RunError> {
    let lock = try_lock(dir).map_err(RunError::system("cannot lock the directory of the run"))?;
    lock.ok_or_else(|| RunError::NotResumable {
        dir: dir.to_owned(),
        reason: "another run is using it".to_owned(),
    })
}
