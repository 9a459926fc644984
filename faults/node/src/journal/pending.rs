//! The entries that this process has recorded and not yet undone. It can undo them even if their files are lost.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::claim;
use super::entry::JournalHeader;
use crate::beacon::Beacon;

type Entries = BTreeMap<PathBuf, (JournalHeader, Option<Arc<Beacon>>)>;

/// The pending entries by their files, each with the claim on its object.
#[derive(Debug, Default)]
pub(super) struct Pending(Mutex<Entries>);

impl Pending {
    /// Takes a claim, or shares it with an earlier entry. If another run keeps it, the kernel will refuse to make the object twice.
    pub(super) fn claim(&self, name: &str) -> Option<Arc<Beacon>> {
        let held = |entries: &Entries| {
            let mut claims = entries.values().filter_map(|(_, claim)| claim.as_ref());
            claims.find(|claim| claim.name == name).cloned()
        };
        let shared = held(&self.entries());
        shared.or_else(|| claim::wait_for(name).ok()?.map(Arc::new))
    }

    pub(super) fn add(&self, path: &Path, header: &JournalHeader, claim: Option<Arc<Beacon>>) {
        let entry = (header.clone(), claim);
        self.entries().insert(path.to_owned(), entry);
    }

    pub(super) fn remove(&self, path: &Path) {
        self.entries().remove(path);
    }

    /// Returns all entries, and frees their claims for whoever undoes them.
    pub(super) fn hand_over(&self) -> BTreeMap<PathBuf, JournalHeader> {
        let mut headers = BTreeMap::new();
        for (path, (header, claim)) in self.entries().iter_mut() {
            *claim = None;
            headers.insert(path.clone(), header.clone());
        }
        headers
    }

    pub(super) fn retain(&self, keep: impl Fn(&Path) -> bool) {
        self.entries().retain(|path, _| keep(path));
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
