use std::fmt;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::{Mutex, MutexGuard, PoisonError};

use nix::errno::Errno;
use nix::fcntl::{Flock, FlockArg};
use serde::{Deserialize, Serialize};

use super::JournalError;
use super::entry::NodeRef;
use super::location::refuse_foreign;
use super::mark::OwnerMark;
use super::pending::Pending;
use super::{memory, store};
use crate::beacon::Beacon;
use crate::error::ignore_missing;
use crate::identity::ProcessId;
use crate::procfs::Stat;

/// The name of an owner's directory in the journal.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct OwnerName(String);

impl OwnerName {
    pub(crate) fn of_dir(dir: &Path) -> OwnerName {
        let name = dir.file_name().unwrap_or_default();
        OwnerName(name.to_string_lossy().into_owned())
    }

    /// Returns whether the guardian that opened the journal may be alive, judging only by the owner's name.
    pub(crate) fn may_live(&self) -> bool {
        let readings = self.processes();
        let lives = |process: &ProcessId| {
            let stat = Stat::read(format!("/proc/{}", process.pid)).ok().flatten();
            stat.is_some_and(|stat| stat.process == *process && !stat.has_ended())
        };
        readings.is_empty() || readings.iter().any(lives)
    }

    /// Returns the processes to which the name may refer. The name ends with a process ID and a start time, which are
    /// followed by a counter if the process opened several journals.
    fn processes(&self) -> Vec<ProcessId> {
        let parts: Vec<&str> = self.0.rsplit('-').take(3).collect();
        parts
            .windows(2)
            .filter_map(|pair| {
                Some(ProcessId {
                    pid: pair[1].parse().ok()?,
                    start_ticks: pair[0].parse().ok()?,
                })
            })
            .collect()
    }
}

impl fmt::Display for OwnerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// An owner whose lock this process holds.
#[derive(Debug)]
pub(super) struct Owner {
    pub(super) name: OwnerName,
    pub(super) dir: PathBuf,
    pub(super) purpose: NodeRef,
    /// How many entries it has written.
    pub(super) entries: AtomicU64,
    pub(super) pending: Pending,
    pub(super) mark: OwnerMark,
    memory: Mutex<()>,
    _beacon: Beacon,
    _lock: File,
}

impl Owner {
    pub(super) fn open(journal: &Path, purpose: &NodeRef) -> Result<Owner, JournalError> {
        let private = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(journal);
        private.map_err(JournalError::file("make", journal))?;
        refuse_foreign(journal)?;
        // Use an absolute path, because the guardian and the agent may change their working directories.
        let journal = &fs::canonicalize(journal).map_err(JournalError::file("find", journal))?;
        let gate = enter_gate(journal)?;
        let process = ProcessId::current().map_err(JournalError::Identity)?;
        let base = format!(
            "{}-{}-{}-{}",
            purpose.run, purpose.node, process.pid, process.start_ticks
        );
        let beacon = Beacon::unique("owner/").map_err(JournalError::Identity)?;
        let dir = new_dir(journal, &base)?;
        let path = dir.join(LOCK);
        let lock = lock_file(OpenOptions::new().create_new(true), &path)
            .map_err(JournalError::file("make", &path))?;
        lock.try_lock()
            .map_err(|error| JournalError::file("lock", &path)(error.into()))?;
        // On a file system without links, all entries go to the disk.
        let _unlinked = memory::link(&dir);
        // An entry is on disk only if all directories above it are.
        store::sync_dir(journal).map_err(JournalError::file("sync", journal))?;
        drop(gate);
        Ok(Owner {
            name: OwnerName::of_dir(&dir),
            mark: OwnerMark::new(&dir, &beacon).map_err(JournalError::Identity)?,
            dir,
            purpose: purpose.clone(),
            entries: AtomicU64::new(0),
            pending: Pending::default(),
            memory: Mutex::default(),
            _beacon: beacon,
            _lock: lock,
        })
    }

    /// Keeps other threads from removing the directory in memory.
    pub(super) fn lock_memory(&self) -> MutexGuard<'_, ()> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The lock of one owner. It is freed when the last descriptor of its open file description is closed, and never by hand:
/// in the agent that would free the guardian's lock as well.
const LOCK: &str = "lock";
const GATE: &str = "gate";

/// Whether a link in `/proc/PID/fd` leads to the lock of an owner, which may have been deleted.
pub(super) fn is_lock(open: &Path) -> bool {
    let name = open.file_name().unwrap_or_default().to_string_lossy();
    name.trim_end_matches(" (deleted)") == LOCK
}

/// Takes the journal-wide lock, which is held while owners are created or scanned. It keeps a heal from mistaking a
/// half-created owner for a dead one.
pub(super) fn enter_gate(journal: &Path) -> Result<Flock<File>, JournalError> {
    let path = journal.join(GATE);
    let file = lock_file(OpenOptions::new().create(true), &path)
        .map_err(JournalError::file("open", &path))?;
    Flock::lock(file, FlockArg::LockExclusive)
        .map_err(|(_, error)| JournalError::file("lock", &path)(error.into()))
}

/// Takes the lock of the owner with this directory if it is dead; `None` if it is alive or just being healed.
pub(super) fn take_lock(dir: &Path) -> io::Result<Option<Flock<File>>> {
    lock_if_free(lock_file(&mut OpenOptions::new(), &dir.join(LOCK))?)
}

/// Locks a file until the result is dropped; `None` if somebody else has locked it.
///
/// Closing would not end the lock in time: a child that another thread is starting has a copy of every open file until its exec.
pub(crate) fn lock_if_free(file: File) -> io::Result<Option<Flock<File>>> {
    match Flock::lock(file, FlockArg::LockExclusiveNonblock) {
        Ok(lock) => Ok(Some(lock)),
        Err((_, Errno::EWOULDBLOCK)) => Ok(None),
        Err((_, error)) => Err(error.into()),
    }
}

fn lock_file(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    options
        .read(true)
        .write(true)
        .mode(0o600)
        .custom_flags(libc::O_CLOEXEC | libc::O_NOFOLLOW)
        .open(path)
}

fn new_dir(journal: &Path, base: &str) -> Result<PathBuf, JournalError> {
    for number in 1_u32.. {
        let dir = match number {
            1 => journal.join(base),
            _ => journal.join(format!("{base}-{number}")),
        };
        match DirBuilder::new().mode(0o700).create(&dir) {
            Ok(()) => return Ok(dir),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(JournalError::file("make", &dir)(error)),
        }
    }
    unreachable!("a process opens fewer than 2^32 journals")
}

/// Removes an owner's directory whose lock is held by the caller, unless an entry is still pending.
pub(super) fn remove_if_empty(dir: &Path) -> Result<(), JournalError> {
    if !store::list(dir)?.is_empty() {
        return Ok(());
    }
    memory::remove(dir).map_err(JournalError::file("remove the link in", dir))?;
    store::forget(&dir.join(LOCK))?;
    ignore_missing(fs::remove_dir(dir)).map_err(JournalError::file("remove", dir))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_ends_although_a_starting_child_has_a_copy_of_its_file() {
        let dir = tempfile::tempdir().unwrap();
        let take = || lock_if_free(File::open(dir.path()).unwrap()).unwrap();
        let lock = take().unwrap();
        let _copy = File::try_clone(&lock).unwrap();
        assert!(take().is_none());
        drop(lock);
        assert!(take().is_some());
    }

    #[test]
    fn infers_liveness_from_the_owner_name() {
        let ProcessId { pid, start_ticks } = ProcessId::current().unwrap();
        let gone = start_ticks + 1;
        for node in ["s2", "7", "rack-3"] {
            for second in ["", "-2"] {
                let name = |ticks| OwnerName(format!("run-T1Z-{node}-{pid}-{ticks}{second}"));
                assert!(name(start_ticks).may_live(), "{}", name(start_ticks));
                assert!(!name(gone).may_live(), "{}", name(gone));
            }
        }
        assert!(OwnerName("nothing-of-ours".to_owned()).may_live());
    }
}
