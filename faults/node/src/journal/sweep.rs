//! Looks at the machine itself for what dead owners have left, because a journal can be lost or out of sight.
//!
//! - `owned`: processes, cgroups, swap space and directories, whose marks name their owner;
//! - `mounts`: file systems whose server is dead;
//! - `network`: chains, qdiscs, filters and links, which live owners claim.
//!
//! Whatever is found is undone and then looked for again. Only what has disappeared counts as healed.

mod mounts;
mod network;
mod owned;

use std::path::Path;
use std::time::{Duration, Instant};

use nix::unistd::geteuid;

use super::heal::{HealReport, LOCK_RELEASE_TIMEOUT};
use super::mark::{Liveness, OwnerMark};
use super::perform::{Site, perform};
use super::undo::Undo;

pub(super) use network::sweep as network;

/// The owners whose marks a heal follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HealScope {
    /// Those of any journal, because no state directory was named.
    Machine,
    /// Those of the journal that is healed.
    OneDirectory,
}

/// Undoes the marked changes of dead owners whose journal is lost. The others are left to the heal of their journal, which knows more.
pub(super) fn lost_owners(journal: &Path, scope: HealScope, report: &mut HealReport) {
    let mut owners: Vec<OwnerMark> = Vec::new();
    for (owner, _) in owned::find(journal) {
        let is_meant = scope == HealScope::Machine || owner.dir.parent() == Some(journal);
        if is_meant && !owners.contains(&owner) && owner.has_lost_journal() {
            owners.push(owner);
        }
    }
    let deadline = Instant::now() + LOCK_RELEASE_TIMEOUT;
    let is_dying = |owner: &OwnerMark| owner.liveness() == Liveness::Dying;
    while owners.iter().any(is_dying) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(10));
    }
    owners.retain(|owner| {
        let liveness = owner.liveness();
        if matches!(liveness, Liveness::Alive | Liveness::Dying) {
            report.live.push(owner.name());
        }
        liveness == Liveness::Dead
    });
    changes_of(&owners, journal, scope, report);
}

/// Undoes the marked changes of these owners, whose work has ended. They are looked for anew, because a later owner may have
/// reused a name.
pub(super) fn changes_of(
    owners: &[OwnerMark],
    journal: &Path,
    scope: HealScope,
    report: &mut HealReport,
) {
    let is_dir = |undo: &Undo| matches!(undo, Undo::RemoveDir { .. });
    let theirs = |dirs: bool| {
        let mut undos = undos_of(owners, journal);
        undos.retain(|undo| is_dir(undo) == dirs);
        undos
    };
    remove(|| theirs(false), report);
    // A mount keeps its directory from being removed.
    remove(|| mounts::find(owners, journal, scope), report);
    remove(|| theirs(true), report);
}

/// The undos of the marked changes of these owners, in the order in which they are due.
pub(super) fn undos_of(owners: &[OwnerMark], journal: &Path) -> Vec<Undo> {
    let mut undos = Vec::new();
    if owners.is_empty() {
        return undos;
    }
    for (owner, undo) in owned::find(journal) {
        if owners.contains(&owner) && !undos.contains(&undo) {
            undos.push(undo);
        }
    }
    undos
}

/// Performs the undos that `find` returns, and checks that it returns them no more.
fn remove(mut find: impl FnMut() -> Vec<Undo>, report: &mut HealReport) {
    let found = find();
    if found.is_empty() {
        return;
    }
    let attempt = |undo: &Undo| perform(undo, Site::here()?);
    let results: Vec<_> = found.iter().map(attempt).collect();
    let remaining = find();
    let hint = if geteuid().is_root() {
        ""
    } else {
        "; use `sudo` if the run did"
    };
    for (undo, result) in found.into_iter().zip(results) {
        match result {
            Ok(()) if !remaining.contains(&undo) => report.swept.push(undo),
            Ok(()) => report
                .left
                .push(format!("cannot {undo}: it is still there")),
            Err(reason) => report.left.push(format!("cannot {undo}: {reason}{hint}")),
        }
    }
}
