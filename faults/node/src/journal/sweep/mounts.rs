//! Finds our file systems that have outlived the process that served them.

use std::path::Path;

use nix::errno::Errno;
use nix::sys::statfs::statfs;

use super::HealScope;
use crate::journal::location;
use crate::journal::mark::OwnerMark;
use crate::journal::undo::Undo;
use crate::mount;

/// Returns the undos of dead mounts, except for those in a marked directory that belongs to none of `owners`.
pub(super) fn find(owners: &[OwnerMark], journal: &Path, scope: HealScope) -> Vec<Undo> {
    let nodes = location::nodes_dir(journal);
    let mut paths = mount::layers(Path::new("/proc/thread-self")).unwrap_or_default();
    paths.retain(|path| {
        let owner = || path.ancestors().skip(1).find_map(OwnerMark::found_in);
        (scope == HealScope::Machine || path.starts_with(&nodes))
            && owner().is_none_or(|owner| owners.contains(&owner))
            && statfs(path).err() == Some(Errno::ENOTCONN)
    });
    let undos = paths.into_iter().map(|path| Undo::Unmount { path });
    undos.filter(|undo| undo.check().is_ok()).collect()
}
