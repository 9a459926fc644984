use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use vocab::ids::{NodeName, RunName};
use vocab::time::Wall;

use super::owner::{Owner, OwnerName};
use super::perform::{Site, perform};
use super::undo::{Lifetime, Undo};
use super::{JournalError, memory, store};
use crate::identity::{BootId, ProcessId};
use crate::namespace::{Namespace, NamespaceId, NetworkId};

/// A node of a run, for which an owner changes this machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRef {
    /// The run to which the node belongs.
    pub run: RunName,
    /// The node of the run.
    pub node: NodeName,
}

/// The version of the entry files that this program writes and understands.
pub(super) const VERSION: u32 = 1;

/// The contents of an entry file: an undo, and the context needed to decide whether and where it applies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JournalHeader {
    version: u32,
    /// The wall-clock time at which the entry was recorded.
    pub at: Wall,
    /// The boot in which the change was made.
    pub boot: BootId,
    /// The owner that recorded the entry.
    pub owner: OwnerName,
    /// The process that wrote the entry, numbered as in `pid_namespace`.
    pub process: ProcessId,
    /// The run and node for which it was made.
    pub purpose: NodeRef,
    /// The namespace in which the entry's process IDs are valid.
    pub pid_namespace: NamespaceId,
    /// The namespace that holds the entry's links, qdiscs and chains.
    pub net_namespace: NetworkId,
    /// The namespace in which the entry's paths are valid.
    pub mount_namespace: NamespaceId,
    /// The action that reverts the change.
    pub undo: Undo,
}

impl JournalHeader {
    pub(super) fn new(owner: &Owner, undo: Undo) -> Result<JournalHeader, JournalError> {
        let gather = || {
            Ok(JournalHeader {
                version: VERSION,
                at: Wall::now(),
                boot: BootId::current()?,
                owner: owner.name.clone(),
                process: ProcessId::current()?,
                purpose: owner.purpose.clone(),
                pid_namespace: NamespaceId::current(Namespace::Pid)?,
                net_namespace: NetworkId::current()?,
                mount_namespace: NamespaceId::current(Namespace::Mount)?,
                undo,
            })
        };
        gather().map_err(JournalError::Identity)
    }

    /// Reads an entry, and rejects files that are malformed or have another version.
    pub(super) fn read(path: &Path) -> Result<JournalHeader, String> {
        #[derive(Deserialize)]
        struct Versioned {
            version: u32,
        }
        let text = fs::read(path).map_err(|error| format!("cannot be read: {error}"))?;
        let Versioned { version } = serde_json::from_slice(&text)
            .map_err(|error| format!("is not a journal entry: {error}"))?;
        if version != VERSION {
            return Err(format!(
                "has version {version}, this program knows {VERSION}: heal with the depbench that wrote it"
            ));
        }
        let header: JournalHeader = serde_json::from_slice(&text)
            .map_err(|error| format!("is not a journal entry: {error}"))?;
        header.undo.check()?;
        Ok(header)
    }

    /// Returns whether a reboot has already removed the change.
    pub(super) fn ended_with_its_boot(&self, now: &BootId) -> bool {
        self.boot != *now && self.undo.lifetime() == Lifetime::Boot
    }
}

/// A change whose undo is in the journal. Dropping it leaves the undo pending: it is then carried out by the guardian or the
/// next heal.
#[must_use = "undo it, or mark it undone; else only the guardian or a heal will"]
#[derive(Debug)]
pub struct JournalEntry {
    pub(super) header: JournalHeader,
    pub(super) path: PathBuf,
    /// Keeps the owner's lock held for as long as the entry exists.
    pub(super) owner: Arc<Owner>,
}

impl JournalEntry {
    /// Undoes the change now, in the namespaces it was made in, and forgets it.
    ///
    /// # Errors
    /// Fails if the undo fails; it then stays in the journal for a later heal.
    pub fn undo(self) -> Result<(), JournalError> {
        perform(&self.header.undo, Site::of(&self.header)).map_err(|reason| {
            JournalError::Failed {
                undo: self.header.undo.to_string(),
                reason: reason.to_string(),
            }
        })?;
        self.undone()
    }

    /// Forgets a change that was undone by other means, or never made.
    pub fn undone(self) -> Result<(), JournalError> {
        store::forget(&self.path)?;
        self.owner.pending.remove(&self.path);
        let _locked = self.owner.lock_memory();
        memory::tidy(&self.owner.dir);
        Ok(())
    }
}
