use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::label;
use super::mount::CgroupMount;
use super::vacate::is_holding_group;
use crate::journal::OwnerName;
use crate::tag;

/// The cgroups of a node whose owner is dead. They are removed last, so other changes may be left, too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Abandoned {
    /// The directory of one of the abandoned groups.
    pub group: PathBuf,
    /// The ID of the user who created the cgroup.
    pub account: u32,
    /// The journal directory of their owner, which says how to undo them; `None` if it is unknown.
    pub owner: Option<PathBuf>,
    /// Whether they can be healed without that directory, which is not so if an earlier release made them.
    pub is_marked: bool,
}

/// Finds abandoned cgroups of all accounts and state directories. Needs no privilege.
pub fn abandoned() -> Vec<Abandoned> {
    let mut nodes: BTreeMap<OsString, Vec<PathBuf>> = BTreeMap::new();
    for group in groups_named(tag::PREFIX) {
        let name = group.file_name().unwrap_or_default().to_owned();
        nodes.entry(name).or_default().push(group);
    }
    let nodes = nodes.into_values();
    let dead = nodes.filter(|groups| !groups.iter().any(|group| is_in_use(group)));
    dead.filter_map(|groups| {
        let owner = groups.iter().find_map(|group| owner_of(group));
        let is_marked = groups
            .iter()
            .any(|group| label::read(group, label::MARK).is_some());
        let group = groups.into_iter().next()?;
        Some(Abandoned {
            account: fs::metadata(&group).ok()?.uid(),
            owner,
            is_marked,
            group,
        })
    })
    .collect()
}

/// The nodes' groups whose name begins with `tag`, in every hierarchy; groups within them are not listed.
pub fn groups_named(tag: &str) -> Vec<PathBuf> {
    let mut found = BTreeSet::new();
    for mount in CgroupMount::all() {
        collect(&mount.at, tag, &mut found);
    }
    found.into_iter().collect()
}

fn collect(dir: &Path, tag: &str, found: &mut BTreeSet<PathBuf>) {
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        if !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            continue;
        }
        let path = entry.path();
        match entry
            .file_name()
            .as_encoded_bytes()
            .starts_with(tag.as_bytes())
        {
            true if is_holding_group(&path) => {}
            true => drop(found.insert(path)),
            false => collect(&path, tag, found),
        }
    }
}

/// The journal directory of the owner of a cgroup.
fn owner_of(group: &Path) -> Option<PathBuf> {
    label::read(group, label::TEXT).map(|owner| PathBuf::from(OsStr::from_bytes(&owner)))
}

/// Whether its agent or guardian is alive.
fn is_in_use(group: &Path) -> bool {
    let is_held = matches!(label::take(group), Ok(None));
    is_held || owner_of(group).is_some_and(|owner| OwnerName::of_dir(&owner).may_live())
}
