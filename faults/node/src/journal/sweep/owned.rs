//! Finds the changes that carry the mark of their owner.

use std::fs;
use std::path::Path;

use crate::journal::mark::OwnerMark;
use crate::journal::undo::Undo;
use crate::journal::{location, marked, memory};
use crate::{cgroup, swapdisk, tag};

/// Returns the marked changes that this account can see, of live owners too. Processes come first, because they use the rest.
pub(super) fn find(journal: &Path) -> Vec<(OwnerMark, Undo)> {
    let kill = |owner: OwnerMark| {
        let mark = owner.name().to_string();
        (owner, Undo::KillMarked { mark })
    };
    let mut found: Vec<_> = marked::owners().into_iter().map(kill).collect();
    found.extend(cgroup::marked());
    found.extend(swapdisk::marked());
    found.extend(directories(&location::nodes_dir(journal)));
    found.extend(directories(Path::new(memory::PARENT)));
    found
}

fn directories(parent: &Path) -> impl Iterator<Item = (OwnerMark, Undo)> + use<> {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    let ours = entries.filter(|entry| {
        let is_tagged = entry.file_name().to_string_lossy().starts_with(tag::PREFIX);
        is_tagged && entry.file_type().is_ok_and(|kind| kind.is_dir())
    });
    ours.filter_map(|entry| {
        let path = entry.path();
        Some((OwnerMark::found_in(&path)?, Undo::RemoveDir { path }))
    })
}
