//! How to find each file that the kernel knows.
//!
//! The kernel may know millions of files, so they are remembered by their names and not by descriptors. File handles
//! (`open_by_handle_at`) would be simpler, but require real root. Only a file without a known name keeps a descriptor.

use std::collections::HashMap;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::sync::{Arc, Weak};

use fuser::INodeNo;

use super::writers::Writers;

/// A directory, and an entry of it.
pub(super) type Name = (INodeNo, OsString);

#[derive(Default)]
pub(super) struct Inode {
    /// The kernel's lookups, plus the names that are known in this directory.
    references: u64,
    pub(super) names: Vec<Name>,
    /// The `O_PATH` descriptor, while it is in use. Holding it keeps the file reachable while its name changes.
    pub(super) descriptor: Weak<File>,
    pinned: Option<Arc<File>>,
    /// The open file for each access mode. All handles share it, because every request has its own offset.
    pub(super) opened: [Weak<File>; 4],
    pub(super) writers: Writers,
}

pub(super) struct Inodes(HashMap<INodeNo, Inode>);

impl Inodes {
    pub(super) fn with_root(root: File) -> Inodes {
        let root = Arc::new(root);
        let root = Inode {
            references: 1,
            descriptor: Arc::downgrade(&root),
            pinned: Some(root),
            ..Inode::default()
        };
        Inodes(HashMap::from([(INodeNo::ROOT, root)]))
    }

    pub(super) fn get(&mut self, inode: INodeNo) -> io::Result<&mut Inode> {
        self.0
            .get_mut(&inode)
            .ok_or_else(|| io::Error::from_raw_os_error(libc::ESTALE))
    }

    pub(super) fn retain(&mut self, inode: INodeNo) {
        self.0.entry(inode).or_default().references += 1;
    }

    /// Returns what was forgotten. Closing a deleted file takes time, so the caller drops it outside the lock.
    pub(super) fn release(&mut self, inode: INodeNo, references: u64) -> Option<Inode> {
        let known = self.0.get_mut(&inode)?;
        known.references = known.references.saturating_sub(references);
        if known.references > 0 || inode == INodeNo::ROOT {
            return None;
        }
        let forgotten = self.0.remove(&inode)?;
        for (parent, _) in &forgotten.names {
            self.release(*parent, 1);
        }
        Some(forgotten)
    }

    pub(super) fn add_name(&mut self, inode: INodeNo, name: &Name) {
        if let Some(known) = self.0.get_mut(&inode)
            && !known.names.contains(name)
        {
            known.names.push(name.clone());
            known.pinned = None;
            self.retain(name.0);
        }
    }

    /// The caller must hold the file's descriptor, which is kept if this was the last name.
    pub(super) fn remove_name(&mut self, inode: INodeNo, name: &Name) {
        if let Some(known) = self.0.get_mut(&inode)
            && let Some(index) = known.names.iter().position(|known_name| known_name == name)
        {
            known.names.swap_remove(index);
            if known.names.is_empty() {
                known.pinned = known.descriptor.upgrade();
            }
            self.release(name.0, 1);
        }
    }
}
