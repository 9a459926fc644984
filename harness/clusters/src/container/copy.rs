//! Copies files with their owners, without following links and without the help of programs, which an image may lack.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::Path;

/// Visits a path and everything below it, parents first. What a running server deletes meanwhile is left out.
pub(crate) fn walk(
    root: &Path,
    mut visit: impl FnMut(&Path, &Metadata) -> io::Result<()>,
) -> io::Result<()> {
    let mut pending = vec![root.to_owned()];
    while let Some(path) = pending.pop() {
        let visited = path.symlink_metadata().and_then(|found| {
            visit(&path, &found)?;
            if found.is_dir() {
                for entry in fs::read_dir(&path)? {
                    pending.push(entry?.path());
                }
            }
            Ok(())
        });
        match visited {
            Err(error) if error.kind() == io::ErrorKind::NotFound && path != root => {}
            other => other?,
        }
    }
    Ok(())
}

/// Copies a file or a directory. Sockets and devices would lead out of the copy, so they are left out.
pub(crate) fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    let from = from.canonicalize()?;
    let mut first_copies = BTreeMap::new();
    walk(&from, |path, found| {
        let mut copy = to.to_owned();
        copy.extend(path.strip_prefix(&from).map_err(io::Error::other)?);
        if found.is_symlink() {
            symlink(fs::read_link(path)?, &copy)?;
            return lchown(&copy, Some(found.uid()), Some(found.gid()));
        } else if found.is_dir() {
            fs::create_dir_all(&copy)?;
        } else if let Some(first) = first_copies.get(&(found.dev(), found.ino())) {
            return fs::hard_link(first, &copy);
        } else if found.is_file() {
            if found.nlink() > 1 {
                first_copies.insert((found.dev(), found.ino()), copy.clone());
            }
            fs::copy(path, &copy)?;
            fs::File::open(&copy)?.set_modified(found.modified()?)?;
        } else {
            return Ok(());
        }
        copy_owner(found, &copy)
    })
}

/// Gives a path the owner and the permissions of another.
pub(crate) fn copy_owner(like: &Metadata, path: &Path) -> io::Result<()> {
    lchown(path, Some(like.uid()), Some(like.gid()))?;
    fs::set_permissions(path, like.permissions())
}
