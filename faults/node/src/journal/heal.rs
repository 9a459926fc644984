use std::collections::BTreeSet;
use std::fmt;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::fcntl::Flock;

use super::JournalError;
use super::entry::{JournalHeader, NodeRef};
use super::location::refuse_foreign;
use super::owner::{OwnerName, enter_gate, remove_if_empty, take_lock};
use super::perform::{Reason, perform};
use super::store;
use super::undo::Undo;
use crate::cgroup;
use crate::identity::BootId;

/// The outcome of a heal.
#[derive(Debug, Default)]
pub struct HealReport {
    /// The changes that were undone and removed from the journal.
    pub healed: Vec<Healed>,
    /// Owners that are alive (or just being healed by someone else); nothing of theirs was touched.
    pub live: Vec<OwnerName>,
    /// The undos that failed and remain in the journal.
    pub unhealed: Vec<Unhealed>,
}

impl HealReport {
    /// Whether there was nothing at all to undo, and no owner is alive.
    pub fn is_empty(&self) -> bool {
        self.healed.is_empty() && self.live.is_empty() && self.unhealed.is_empty()
    }

    /// Whether nothing stale is left.
    pub fn is_complete(&self) -> bool {
        self.unhealed.is_empty()
    }
}

impl fmt::Display for HealReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for healed in &self.healed {
            writeln!(f, "{healed}")?;
        }
        for unhealed in &self.unhealed {
            writeln!(f, "{unhealed}")?;
        }
        for owner in &self.live {
            writeln!(f, "left alone: {owner} is alive")?;
        }
        match (self.healed.len(), self.unhealed.len()) {
            (0, 0) if self.live.is_empty() => f.write_str("nothing to heal"),
            (0, 0) => f.write_str("nothing else to heal"),
            (done, 0) => write!(f, "{done} healed"),
            (done, failed) => write!(f, "{done} healed, {failed} could not be healed"),
        }
    }
}

/// A change that was undone.
#[derive(Debug)]
pub struct Healed {
    /// The owner that recorded the entry.
    pub owner: OwnerName,
    /// The run and the node on whose behalf changes are made.
    pub purpose: NodeRef,
    /// The action that reverts the change.
    pub undo: Undo,
    /// Whether an undo was performed, or a reboot had made it unnecessary.
    pub outcome: UndoOutcome,
}

impl fmt::Display for Healed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NodeRef { run, node } = &self.purpose;
        let how = match self.outcome {
            UndoOutcome::Undone => "healed",
            UndoOutcome::EndedWithItsBoot => "already undone by a reboot",
        };
        write!(f, "{how}: {run}/{node}: {}", self.undo)
    }
}

/// Whether an undo was performed, or a reboot had made it unnecessary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UndoOutcome {
    /// The undo was performed, or there was nothing left to undo.
    Undone,
    /// The change was kernel state of an earlier boot.
    EndedWithItsBoot,
}

/// An entry that stays in the journal.
#[derive(Debug)]
pub struct Unhealed {
    /// The entry's file, which is kept for the next attempt.
    pub path: PathBuf,
    /// The error that prevented the undo.
    pub reason: String,
}

impl fmt::Display for Unhealed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "not healed: {}: {}", self.path.display(), self.reason)
    }
}

/// Undoes everything that dead owners left in the journal at `dir`, latest first, and never anything of a live owner.
///
/// Heals may run at the same time; each stale owner is healed by one of them. A journal that does not exist has
/// nothing to heal.
///
/// # Errors
/// Fails if the journal cannot be read. Failed undos are listed in the report and stay in the journal.
pub fn heal(dir: &Path) -> Result<HealReport, JournalError> {
    heal_all(dir).map_err(|error| error.reading(dir))
}

fn heal_all(dir: &Path) -> Result<HealReport, JournalError> {
    let mut report = HealReport::default();
    if !dir.try_exists().map_err(JournalError::file("open", dir))? {
        return Ok(report);
    }
    refuse_foreign(dir)?;
    let begun = Instant::now();
    let mut tried = BTreeSet::new();
    loop {
        let found = scan_owners(dir)?;
        for (owner_dir, lock) in found.stale {
            let owner = OwnerName::of_dir(&owner_dir);
            if tried.insert(owner.clone()) {
                heal_entries(&owner_dir, &owner, &mut report)?;
                remove_if_empty(&owner_dir)?;
            }
            drop(lock);
        }
        if found.dying.is_empty() || begun.elapsed() > LOCK_RELEASE_TIMEOUT {
            report.live = [found.live, found.dying].concat();
            if let Err(error) = cgroup::restore_processes() {
                report.unhealed.push(Unhealed {
                    path: dir.to_owned(),
                    reason: format!("cannot move processes back to the cgroup that was vacated for the run: {error}"),
                });
            }
            return Ok(report);
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// How long an owner's lock may stay held after its guardian was killed. The holder may be a child between fork and
/// exec, or the agent, which undoes its changes before it exits and may be slow on a busy machine.
const LOCK_RELEASE_TIMEOUT: Duration = Duration::from_secs(30);

/// The owners in a journal.
#[derive(Default)]
struct Owners {
    /// The dead owners, which this process has locked so that no other process heals them.
    stale: Vec<(PathBuf, Flock<File>)>,
    /// The owners whose first process is gone, but whose lock is still held.
    dying: Vec<OwnerName>,
    live: Vec<OwnerName>,
}

fn scan_owners(journal: &Path) -> Result<Owners, JournalError> {
    let _gate = enter_gate(journal)?;
    let mut owners = Owners::default();
    for entry in fs::read_dir(journal).map_err(JournalError::file("list", journal))? {
        let dir = entry.map_err(JournalError::file("list", journal))?.path();
        if !dir.is_dir() {
            continue;
        }
        let name = OwnerName::of_dir(&dir);
        match take_lock(&dir) {
            Ok(Some(lock)) => owners.stale.push((dir, lock)),
            Ok(None) if name.may_live() => owners.live.push(name),
            Ok(None) => owners.dying.push(name),
            // The owner died before it created its lock, or another heal is removing the directory.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let _ = fs::remove_dir(&dir);
            }
            Err(error) => return Err(JournalError::file("lock", &dir)(error)),
        }
    }
    Ok(owners)
}

/// Undoes the entries in the directory of an owner whose lock the caller holds.
pub(super) fn heal_entries(
    dir: &Path,
    owner: &OwnerName,
    report: &mut HealReport,
) -> Result<(), JournalError> {
    let boot = BootId::current().map_err(JournalError::Identity)?;
    store::sweep_unfinished(dir)?;
    for path in store::list(dir)? {
        match heal_entry(&path, &boot) {
            Ok((header, outcome)) => report.healed.push(Healed {
                owner: owner.clone(),
                purpose: header.purpose,
                undo: header.undo,
                outcome,
            }),
            Err(reason) => report.unhealed.push(Unhealed {
                path,
                reason: reason.to_string(),
            }),
        }
    }
    Ok(())
}

fn heal_entry(path: &Path, boot: &BootId) -> Result<(JournalHeader, UndoOutcome), Reason> {
    let header = JournalHeader::read(path)?;
    let outcome = if header.ended_with_its_boot(boot) {
        UndoOutcome::EndedWithItsBoot
    } else {
        perform(&header)?;
        UndoOutcome::Undone
    };
    store::forget(path)?;
    Ok((header, outcome))
}
