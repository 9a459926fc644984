//! An owner's second directory, which is in memory. A link in the owner's directory on disk names it.
//!
//! Any account can create names in `/dev/shm`, and an entry can make root undo things. So the directory is used only while it
//! belongs to the same account as the link.

use std::fs::{self, DirBuilder};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, symlink};
use std::path::{Path, PathBuf};

use super::mark::{self, OwnerMark};
use super::owner::OwnerName;
use crate::error::ignore_missing;
use crate::tag;

pub(super) const PARENT: &str = "/dev/shm";
const LINK: &str = "memory";

/// Chooses the name of the directory, which is not created before it is needed.
pub(super) fn link(owner: &Path) -> io::Result<()> {
    // Owners in different journals may have the same name, and another account must not guess it.
    let random = RandomState::new().hash_one(owner);
    let name = format!("{}{}-{random:x}", tag::PREFIX, OwnerName::of_dir(owner));
    symlink(Path::new(PARENT).join(name), owner.join(LINK))
}

/// Returns the directory, if it exists and can be trusted.
pub(super) fn find(owner: &Path) -> Option<PathBuf> {
    let link = owner.join(LINK);
    let dir = fs::read_link(&link).ok()?;
    let (link, found) = (link.symlink_metadata().ok()?, dir.symlink_metadata().ok()?);
    let is_ours = found.is_dir() && found.uid() == link.uid() && tag::is_tagged(&dir);
    is_ours.then_some(dir)
}

/// Like [`find`], but creates the directory if it is missing.
pub(super) fn make(owner: &OwnerMark) -> Option<PathBuf> {
    let dir = fs::read_link(owner.dir.join(LINK)).ok()?;
    if DirBuilder::new().mode(0o700).create(&dir).is_ok() {
        owner.put_in(&dir);
    }
    find(&owner.dir)
}

/// Removes the directory if it holds no entry.
pub(super) fn tidy(owner: &Path) {
    let is_unused = |dir: &PathBuf| {
        let entries = fs::read_dir(dir).into_iter().flatten().flatten();
        entries
            .map(|entry| entry.file_name())
            .all(|name| name == mark::FILE)
    };
    let _stays = find(owner).filter(is_unused).map(fs::remove_dir_all);
}

/// Removes the directory, and then the link.
pub(super) fn remove(owner: &Path) -> io::Result<()> {
    if let Some(dir) = find(owner) {
        ignore_missing(fs::remove_dir_all(dir))?;
    }
    ignore_missing(fs::remove_file(owner.join(LINK)))
}

#[cfg(test)]
mod tests {
    use super::super::{Journal, NodeRef, Undo, heal, store};
    use super::*;

    fn open(dir: &Path) -> Journal {
        let purpose = NodeRef {
            run: "memory".parse().unwrap(),
            node: "s1".parse().unwrap(),
        };
        Journal::open(dir, &purpose).unwrap()
    }

    fn of_kernel(value: &str) -> Undo {
        Undo::write_file("/sys/depbench-missing/limit", value)
    }

    #[test]
    fn entries_of_both_places_are_healed_in_their_order() {
        let dir = tempfile::tempdir().unwrap();
        let journal = open(dir.path());
        let owner = journal.dir().to_owned();
        let of_disk = Undo::RemoveDir {
            path: dir.path().join("depbench-x"),
        };
        let undos = [of_kernel("1"), of_disk, of_kernel("3")];
        let record = |undo| journal.in_memory().record(undo).unwrap().path;
        let paths = undos.clone().map(record);
        let is_in_memory = paths.each_ref().map(|path| path.starts_with(PARENT));
        assert_eq!(is_in_memory, [true, false, true]);
        drop(journal);

        let healed = heal(dir.path()).unwrap().healed;
        assert!(healed.iter().map(|one| &one.undo).eq(undos.iter().rev()));
        assert!(!owner.exists() && !paths[0].parent().unwrap().exists());
    }

    #[test]
    fn the_directory_goes_with_its_last_entry() {
        let dir = tempfile::tempdir().unwrap();
        let journal = open(dir.path()).in_memory();
        for value in ["1", "2"].map(|value| journal.record(of_kernel(value)).unwrap()) {
            assert!(find(journal.dir()).is_some());
            value.undo().unwrap();
        }
        assert_eq!(find(journal.dir()), None);
    }

    #[test]
    fn a_name_that_something_else_has_taken_is_neither_read_nor_written() {
        let dir = tempfile::tempdir().unwrap();
        let journal = open(dir.path()).in_memory();
        let planted = tempfile::tempdir().unwrap();
        fs::write(planted.path().join("000009.json"), "").unwrap();
        let name = fs::read_link(journal.dir().join(LINK)).unwrap();
        symlink(planted.path(), &name).unwrap();
        let entry = journal.record(of_kernel("1"));
        let listed = store::list(journal.dir());
        fs::remove_file(name).unwrap();
        let path = entry.unwrap().path;
        assert!(path.starts_with(journal.dir()));
        assert_eq!(listed.unwrap(), [path]);
    }
}
