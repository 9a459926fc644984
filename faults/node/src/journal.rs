//! The undo journal, which records how to undo each change to the machine before the change is made.
//!
//! # The problem
//!
//! Faults change state that outlives depbench, such as cgroup limits, packet filters and stopped processes. That state must
//! be restored even if depbench is killed at any moment, and without disturbing another run on the same machine.
//!
//! # The algorithm
//!
//! The journal has one directory per **owner**, which is an agent together with its guardian. That directory holds a `lock`
//! file and one JSON file per active change. The owner records an [`Undo`], makes the change, later performs the undo, and
//! only then removes the entry. If the agent dies, the guardian performs the remaining undos, latest first. If both die, the
//! next [`heal`] does.
//!
//! A fault must begin and end on time even while the disk stands still, so it uses [`Journal::in_memory`]. Such entries are files
//! in `/dev/shm`. They outlive every process, and are lost in a reboot together with the kernel state that they describe.
//!
//! A journal can be deleted, or belong to another mount namespace. So the agent also remembers its entries, and the guardian and
//! [`heal`] end by looking at the machine itself, for whatever carries the tag or the [`OwnerMark`] of a dead owner.
//!
//! # Why this is safe
//!
//! - No change exists without its entry. Before [`Journal::record`] returns, the entry is written to a temporary file,
//!   synced and renamed, and the directory is synced. A crash leaves the entry either complete or absent.
//! - An entry without its change is harmless, because an undo succeeds when it is repeated or finds nothing to undo. An undo
//!   that fails keeps its entry for the next attempt.
//! - A live owner is never healed. The agent and the guardian share a `flock`, which the programs that they start do not
//!   inherit. [`heal`] must take that lock, and can do so only when both are dead. Without the journal, sockets with abstract
//!   names show who is alive.
//! - An old entry does not hit the wrong object. It names its boot and its namespaces, and identifies a process by its start
//!   time as well as its ID. Links, cgroups and directories are removed only if their names or paths carry depbench's tag.
//!
//! # Example
//!
//! ```no_run
//! # use node::journal::{Journal, Undo, default_dir, NodeRef};
//! # fn main() -> Result<(), node::journal::JournalError> {
//! let purpose = NodeRef { run: "demo".parse().expect("a name"), node: "s1".parse().expect("a name") };
//! let journal = Journal::open(&default_dir(), &purpose)?;
//! let entry = journal.record(Undo::write_file("/sys/fs/cgroup/cpu/depbench-demo-s1/cpu.cfs_quota_us", "-1"))?;
//! // … change the value …
//! entry.undo()?; // restores it, then forgets the entry
//! # Ok(())
//! # }
//! ```

mod claim;
mod entry;
mod heal;
mod location;
mod mark;
mod marked;
mod memory;
mod owner;
mod pending;
mod perform;
mod store;
mod sweep;
mod undo;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

pub use entry::{JournalEntry, JournalHeader, NodeRef};
pub use heal::{HealReport, Healed, UndoOutcome, Unhealed, heal, heal_within};
pub use location::{OtherJournal, default_dir, nodes_dir, other_journals, resolved};
pub use mark::OwnerMark;
pub use owner::OwnerName;
pub use sweep::HealScope;
pub use undo::{FileWrite, Undo};

pub(crate) use owner::lock_if_free;

use crate::identity::ProcessId;
use owner::Owner;
use undo::Lifetime;

/// An open journal, in which one owner records how to undo its changes. Clones share the owner.
///
/// Dropping the last clone in the last process of the owner frees the owner's lock; any remaining entries are then
/// stale and are undone by the next [`heal`].
#[derive(Debug, Clone)]
pub struct Journal {
    owner: Arc<Owner>,
    prefers_memory: bool,
}

impl Journal {
    /// Opens the journal in `dir` (made if absent) as a new owner, whose lock this process holds from now on.
    ///
    /// A process that is forked off afterwards shares the lock until it ends or execs.
    ///
    /// # Errors
    /// Fails if the directory cannot be made or written.
    pub fn open(dir: &Path, purpose: &NodeRef) -> Result<Journal, JournalError> {
        let owner = Owner::open(dir, purpose).map_err(|error| error.opening(dir))?;
        Ok(Journal {
            owner: Arc::new(owner),
            prefers_memory: false,
        })
    }

    /// Returns a journal of the same owner that never waits for the disk to record or forget a change of the kernel's state. If
    /// `/dev/shm` is missing or full, it uses the disk after all.
    #[must_use]
    pub fn in_memory(&self) -> Journal {
        Journal {
            owner: Arc::clone(&self.owner),
            prefers_memory: true,
        }
    }

    /// Stores `undo`; only after that may the change be made.
    ///
    /// The entry refers to the namespaces of the calling thread.
    ///
    /// # Errors
    /// Fails if the undo would affect a resource that is not ours, or cannot be written. The change must then not be
    /// made.
    pub fn record(&self, undo: Undo) -> Result<JournalEntry, JournalError> {
        undo.check().map_err(JournalError::Refused)?;
        let sequence = self.owner.entries.fetch_add(1, Ordering::Relaxed) + 1;
        let header = JournalHeader::new(&self.owner, undo)?;
        // Other networks are the agent's own. A claim would keep them from ending with it.
        let is_shared = header.net_namespace == self.mark().network;
        let claim = claim::name(&header.undo).filter(|_| is_shared);
        let claim = claim.and_then(|name| self.owner.pending.claim(&name));
        let write = |dir: &Path| store::write(dir, sequence, &header);
        let is_volatile = self.prefers_memory && header.undo.lifetime() == Lifetime::Boot;
        let in_memory = || {
            let _locked = self.owner.lock_memory();
            write(&memory::make(self.mark())?).ok()
        };
        let path = match is_volatile.then(in_memory).flatten() {
            Some(path) => path,
            None => write(self.dir())?,
        };
        self.owner.pending.add(&path, &header, claim);
        Ok(JournalEntry {
            path,
            header,
            owner: Arc::clone(&self.owner),
        })
    }

    /// Returns the name of this owner's directory in the journal.
    pub fn owner(&self) -> &OwnerName {
        &self.owner.name
    }

    /// Returns the mark by which this owner's changes are found if the journal is lost.
    pub fn mark(&self) -> &OwnerMark {
        &self.owner.mark
    }

    /// Returns the owner's directory, which can hold unlinked files that live as long as the journaled changes.
    pub fn dir(&self) -> &Path {
        &self.owner.dir
    }

    /// Performs all pending undos of this owner, latest first, including those that this process recorded in files that are gone.
    ///
    /// The owner calls this at the end of its work, and the guardian calls it after the agent has died.
    ///
    /// # Errors
    /// Fails if the owner's directory cannot be read. Failed undos are listed in the report.
    pub fn heal_own(&self) -> Result<HealReport, JournalError> {
        let mut report = HealReport::default();
        let remembered = self.owner.pending.hand_over();
        heal::heal_entries(self.dir(), remembered, &mut report)?;
        let has_failed = |path: &Path| report.unhealed.iter().any(|entry| entry.path == path);
        self.owner.pending.retain(has_failed);
        Ok(report)
    }

    /// Looks for what still carries this owner's mark, and undoes it. Call this when all its processes have ended.
    pub(crate) fn sweep_own(&self, report: &mut HealReport) {
        // Entries that remain must keep their directory in memory. The heal that undoes them also follows the marks.
        if !store::list(self.dir()).is_ok_and(|entries| entries.is_empty()) {
            return;
        }
        let owners = std::slice::from_ref(self.mark());
        sweep::changes_of(owners, self.top(), HealScope::OneDirectory, report);
    }

    /// Looks for tagged parts of this network that no live owner claims, and removes them.
    pub(crate) fn sweep_network(report: &mut HealReport) {
        sweep::network(report);
    }

    /// The directory of the whole journal.
    fn top(&self) -> &Path {
        self.dir().parent().unwrap_or(self.dir())
    }

    /// The placeholder processes of adopted processes. They must live until the adoption is undone.
    pub(crate) fn placeholders(&self) -> Vec<ProcessId> {
        let entries = store::list(self.dir()).unwrap_or_default();
        let undos = entries
            .iter()
            .filter_map(|path| Some(JournalHeader::read(path).ok()?.undo));
        let mut undos: Vec<Undo> = undos.collect();
        if self.mark().has_lost_journal() {
            undos = sweep::undos_of(std::slice::from_ref(self.mark()), self.top());
        }
        let adopted = undos.into_iter().flat_map(|undo| match undo {
            Undo::ReleaseCgroup { processes } => processes,
            _ => Vec::new(),
        });
        adopted.filter_map(|process| process.placeholder).collect()
    }

    /// Removes the owner's directory, unless an entry is still pending.
    ///
    /// # Errors
    /// Fails if the directory cannot be removed for another reason.
    pub fn close(&self) -> Result<(), JournalError> {
        owner::remove_if_empty(self.dir())
    }
}

/// The remedy for a failed write to the state directory, if there is one. It is added where the error arises, because only text
/// reaches the controller.
pub fn state_dir_hint(error: &std::io::Error) -> &'static str {
    if vocab::io::is_out_of_storage(error) {
        "; free some space there, or name another directory in DEPBENCH_STATE_DIR (for a machine over SSH as its `state_dir`)"
    } else {
        ""
    }
}

/// The journal could not be written, read, or carried out.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// An operation on a journal file failed.
    #[error("cannot {action} {} in the undo journal: {source}{}", path.display(), state_dir_hint(source))]
    File {
        /// The verb for the error message, such as `write` or `lock`.
        action: &'static str,
        /// The file or directory on which the operation failed.
        path: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// The journal's directory cannot be made or written.
    #[error(
        "cannot write the undo journal in {}: {source}; name a directory that this account can write to in DEPBENCH_STATE_DIR (for a machine over SSH as its `state_dir`)", dir.display()
    )]
    NoPlace {
        /// The journal's top-level directory.
        dir: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// The journal belongs to another account.
    #[error(
        "cannot read the undo journal in {}: {source}; run this command as its owner, or with `sudo` if that is root", dir.display()
    )]
    Closed {
        /// The journal's top-level directory.
        dir: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// An undo would affect a resource that does not carry our tag.
    #[error("undo refused: {0}")]
    Refused(String),
    /// An undo failed, and its entry remains in the journal.
    #[error("cannot undo: {undo}: {reason}")]
    Failed {
        /// A description of the undo, as `depbench heal` prints it.
        undo: String,
        /// The error that prevented the undo.
        reason: String,
    },
    /// The identity of this process cannot be determined for an entry.
    #[error("cannot identify the current process and boot")]
    Identity(#[source] std::io::Error),
}

impl JournalError {
    /// Converts a file error that occurred while opening into an error about the whole journal.
    fn opening(self, journal: &Path) -> JournalError {
        match self {
            JournalError::File { source, .. } => JournalError::NoPlace {
                dir: journal.to_owned(),
                source,
            },
            other => other,
        }
    }

    /// Converts a permission error on a file into an error about the whole journal.
    fn reading(self, journal: &Path) -> JournalError {
        match self {
            JournalError::File { source, .. } if source.kind() == ErrorKind::PermissionDenied => {
                JournalError::Closed {
                    dir: journal.to_owned(),
                    source,
                }
            }
            other => other,
        }
    }

    fn file(action: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> JournalError {
        let path = path.to_owned();
        move |source| JournalError::File {
            action,
            path,
            source,
        }
    }
}
