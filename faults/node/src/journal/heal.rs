use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fmt;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::fcntl::Flock;

use super::entry::{JournalHeader, NodeRef};
use super::location::{refuse_foreign, resolved};
use super::owner::{OwnerName, enter_gate, remove_if_empty, take_lock};
use super::perform::{Reason, Site, in_network, perform};
use super::sweep::{self, HealScope};
use super::undo::Undo;
use super::{JournalError, claim, store};
use crate::beacon::Beacon;
use crate::cgroup;
use crate::error::is_gone;
use crate::identity::BootId;
use crate::namespace::NetworkId;

/// The outcome of a heal.
#[derive(Debug, Default)]
pub struct HealReport {
    /// The changes that were undone and removed from the journal.
    pub healed: Vec<Healed>,
    /// Owners that are alive (or just being healed by someone else); nothing of theirs was touched.
    pub live: Vec<OwnerName>,
    /// The undos that failed and remain in the journal.
    pub unhealed: Vec<Unhealed>,
    /// The changes that no journal listed, and that were found by their marks and undone.
    pub swept: Vec<Undo>,
    /// What was found by its mark and is still there, and what could not be inspected. Each line gives the reason.
    pub left: Vec<String>,
    /// What this account may neither inspect nor change.
    pub unchecked: Vec<String>,
}

impl HealReport {
    /// Whether there was nothing at all to undo, and no owner is alive.
    pub fn is_empty(&self) -> bool {
        self.successes().is_empty() && self.live.is_empty() && self.is_complete()
    }

    /// Whether nothing stale is left.
    pub fn is_complete(&self) -> bool {
        self.unhealed.is_empty() && self.left.is_empty()
    }

    /// A line for each change that was undone.
    pub fn successes(&self) -> Vec<String> {
        let swept = self.swept.iter();
        let swept = swept.map(|undo| format!("healed: found by its mark: {undo}"));
        let healed = self.healed.iter().map(ToString::to_string);
        healed.chain(swept).collect()
    }

    /// A line for each reason why the heal is not complete.
    pub fn problems(&self) -> Vec<String> {
        let left = self.left.iter().map(|left| format!("not healed: {left}"));
        let unhealed = self.unhealed.iter().map(ToString::to_string);
        unhealed.chain(left).collect()
    }
}

impl fmt::Display for HealReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (successes, problems) = (self.successes(), self.problems());
        for line in successes.iter().chain(&problems) {
            writeln!(f, "{line}")?;
        }
        for owner in &self.live {
            writeln!(f, "left alone: {owner} is alive")?;
        }
        match (successes.len(), problems.len()) {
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
    /// The owner that recorded the entry.
    pub owner: OwnerName,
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

/// Undoes everything that dead owners of the journal at `dir` have left, latest first, and never anything of a live owner. It
/// then looks for their marks on the machine, even if the journal does not exist.
///
/// Heals may run at the same time; each stale owner is healed by one of them.
///
/// # Errors
/// Fails if the journal cannot be read. Failed undos are listed in the report and stay in the journal.
pub fn heal(dir: &Path) -> Result<HealReport, JournalError> {
    heal_within(dir, HealScope::OneDirectory)
}

/// Like [`heal`], but may also follow the marks of other journals that are lost.
///
/// # Errors
/// As for [`heal`].
pub fn heal_within(dir: &Path, scope: HealScope) -> Result<HealReport, JournalError> {
    // An agent that holds the lock of an owner but no beacon would pass for one of an earlier release.
    let _beacon = Beacon::unique("heal/").map_err(JournalError::Identity)?;
    let mut report = HealReport::default();
    let mut networks = heal_owners(dir, &mut report).map_err(|error| error.reading(dir))?;
    sweep::lost_owners(&resolved(dir), scope, &mut report);
    report.live.sort();
    report.live.dedup();
    sweep::network(&mut report);
    let here = NetworkId::current().map_err(JournalError::Identity)?;
    networks.remove(&here);
    // A container may share its state directory with this machine, but neither its network nor its `/dev/shm`.
    for network in networks {
        let swept = in_network(network, || {
            sweep::network(&mut report);
            Ok(())
        });
        // The namespace may just be ending, and one that this account cannot enter holds nothing but a node of its own.
        let is_out_of_reach =
            |error: &io::Error| is_gone(error) || error.kind() == io::ErrorKind::PermissionDenied;
        if let Err(error) = swept
            && !error.downcast_ref().is_some_and(is_out_of_reach)
        {
            let what = format!("the network namespace {} of a dead run", network.inode);
            report.left.push(format!("cannot inspect {what}: {error}"));
        }
    }
    if let Err(error) = cgroup::restore_processes() {
        report.left.push(format!(
            "cannot move processes back to the cgroup that was vacated for the run: {error}"
        ));
    }
    Ok(report)
}

/// Undoes the entries of all dead owners, and returns the networks in which they were made.
fn heal_owners(dir: &Path, report: &mut HealReport) -> Result<HashSet<NetworkId>, JournalError> {
    let mut networks = HashSet::new();
    if !dir.try_exists().map_err(JournalError::file("open", dir))? {
        return Ok(networks);
    }
    refuse_foreign(dir)?;
    let begun = Instant::now();
    let mut tried = BTreeSet::new();
    loop {
        let found = scan_owners(dir)?;
        for (owner_dir, lock) in found.stale {
            if tried.insert(owner_dir.clone()) {
                networks.extend(heal_entries(&owner_dir, BTreeMap::new(), report)?);
                remove_if_empty(&owner_dir)?;
            }
            drop(lock);
        }
        if found.dying.is_empty() || begun.elapsed() > LOCK_RELEASE_TIMEOUT {
            report.live = [found.live, found.dying].concat();
            return Ok(networks);
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// How long an owner's lock may stay held after its guardian was killed. The holder may be a child between fork and
/// exec, or the agent, which undoes its changes before it exits and may be slow on a busy machine.
pub(super) const LOCK_RELEASE_TIMEOUT: Duration = Duration::from_secs(30);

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

/// Undoes the entries in the directory of an owner whose lock the caller holds, and the `remembered` ones, whose files may be gone.
/// Returns the networks of this boot in which they were made.
pub(super) fn heal_entries(
    dir: &Path,
    mut remembered: BTreeMap<PathBuf, JournalHeader>,
    report: &mut HealReport,
) -> Result<HashSet<NetworkId>, JournalError> {
    let boot = BootId::current().map_err(JournalError::Identity)?;
    store::sweep_unfinished(dir)?;
    let mut paths = store::list(dir)?;
    paths.retain(|path| !remembered.contains_key(path));
    paths.extend(remembered.keys().cloned());
    store::put_latest_first(&mut paths);
    let mut networks = HashSet::new();
    for path in paths {
        match heal_entry(&path, remembered.remove(&path), &boot) {
            Ok((header, outcome)) => {
                networks.extend((header.boot == boot).then_some(header.net_namespace));
                report.healed.push(Healed {
                    owner: OwnerName::of_dir(dir),
                    purpose: header.purpose,
                    undo: header.undo,
                    outcome,
                });
            }
            Err(reason) => report.unhealed.push(Unhealed {
                owner: OwnerName::of_dir(dir),
                path,
                reason: reason.to_string(),
            }),
        }
    }
    Ok(networks)
}

fn heal_entry(
    path: &Path,
    remembered: Option<JournalHeader>,
    boot: &BootId,
) -> Result<(JournalHeader, UndoOutcome), Reason> {
    let header = remembered.map_or_else(|| JournalHeader::read(path), Ok)?;
    let outcome = if header.ended_with_its_boot(boot) {
        UndoOutcome::EndedWithItsBoot
    } else {
        perform_unless_claimed(&header)?;
        UndoOutcome::Undone
    };
    store::forget(path)?;
    Ok((header, outcome))
}

/// A sweep may have removed the object of an entry, and a live run may have made another of the same name since.
fn perform_unless_claimed(header: &JournalHeader) -> Result<(), Reason> {
    let undo = || perform(&header.undo, Site::of(header));
    let Some(name) = claim::name(&header.undo) else {
        return undo();
    };
    in_network(header.net_namespace, || match claim::wait_for(&name)? {
        Some(_claim) => undo(),
        None => Err(format!("did not {}, because a live run uses it", header.undo).into()),
    })
}
