//! The mark on a node's cgroup, which says whose it is and how to undo it without the journal.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;
use serde::{Deserialize, Serialize};

use super::abandoned::groups_named;
use super::adopt::AdoptedProcess;
use super::files::members;
use super::label;
use super::node::Child;
use crate::journal::{OwnerMark, Undo};
use crate::procfs::Stat;
use crate::tag;

#[derive(Serialize, Deserialize)]
struct GroupMark {
    owner: OwnerMark,
    /// Where the group's processes belong if they are the user's, and must not be killed.
    adopted: Option<AdoptedProcess>,
}

/// Marks a group that `undo` removes.
pub(super) fn write(group: &Path, owner: &OwnerMark, undo: &Undo) -> io::Result<()> {
    let mut adopted = match undo {
        Undo::ReleaseCgroup { processes } => processes.iter().find(|one| one.group == group),
        _ => None,
    }
    .cloned();
    if let Some(AdoptedProcess { home, threads, .. }) = &mut adopted {
        // A mark has no room for thousands of threads. Unlisted ones go to `home`, and one must remain to indicate version 1.
        let mut is_first = true;
        threads.retain(|(_, own)| std::mem::take(&mut is_first) || own != home);
    }
    let owner = owner.clone();
    let text = serde_json::to_vec(&GroupMark { owner, adopted })?;
    label::write(group, label::MARK, &text)
}

/// Whether the groups whose names begin with `tag` have their marks, which needs Linux 5.7; `None` if there are no such groups.
pub fn are_marked(tag: &str) -> Option<bool> {
    let groups = groups_named(tag);
    let is_marked = |group: &PathBuf| label::read(group, label::MARK).is_some();
    (!groups.is_empty()).then(|| groups.iter().all(is_marked))
}

/// Returns the undos of this account's marked groups, with their owners. Another account's mark could have us move any process.
pub(crate) fn marked() -> Vec<(OwnerMark, Undo)> {
    let is_ours =
        |group: &PathBuf| fs::metadata(group).is_ok_and(|found| found.uid() == geteuid().as_raw());
    let mut found = Vec::new();
    for group in groups_named(tag::PREFIX).into_iter().filter(is_ours) {
        let text = label::read(&group, label::MARK).unwrap_or_default();
        let Ok(GroupMark { owner, adopted }) = serde_json::from_slice(&text) else {
            continue;
        };
        let undos = match adopted {
            Some(adopted) => release(AdoptedProcess { group, ..adopted }),
            None => vec![Undo::RemoveCgroup { paths: vec![group] }],
        };
        found.extend(undos.into_iter().map(|undo| (owner.clone(), undo)));
    }
    found
}

/// The undos that resume the adopted processes that a fault has paused, and move them back.
fn release(adopted: AdoptedProcess) -> Vec<Undo> {
    let server = adopted.group.join(Child::Server.name());
    let members = members(&server.join("cgroup.procs")).unwrap_or_default();
    let stats = members.into_iter();
    let stats = stats.filter_map(|pid| Stat::read(format!("/proc/{pid}")).ok()?);
    let paused = stats.filter(Stat::is_stopped).map(|stat| stat.process);
    let resume = paused.map(|process| Undo::Resume { process });
    let processes = vec![adopted];
    resume.chain([Undo::ReleaseCgroup { processes }]).collect()
}
